// The devices that count against a rollout, with their reasons.
import type { VNode } from "preact";
import { path } from "../../api/client";
import { usePoll, type Read } from "../../api/hooks";
import type { CampaignResult, Health, Rollout, Schema } from "../../api/types";
import { number, valueText } from "../../ui/format";
import { Card, DeviceLink, Table, When } from "../../ui/parts";
import { BAD_HEALTHS, HealthBadge, sumOf } from "./health";

const SHOWN_OF_EACH = 10;

/** A filtered page can be short although more results follow. */
async function loadFirst(read: Read, id: string, health: Health): Promise<CampaignResult[]> {
  const found: CampaignResult[] = [];
  let after: string | null = "";
  while (after !== null && found.length < SHOWN_OF_EACH) {
    const page: Schema<"CampaignResults"> = await read(
      path(["campaigns", id, "results"], { health, after }),
    );
    found.push(...page.results);
    after = page.next;
  }
  return found.slice(0, SHOWN_OF_EACH);
}

export function UnhealthyDevices({ id, rollout }: { id: string; rollout: Rollout }): VNode | null {
  const healths = BAD_HEALTHS.filter((health) => sumOf(rollout.stages, [health]) > 0);
  const total = sumOf(rollout.stages, healths);
  const loaded = usePoll(
    healths.join() || null,
    async (read) => (await Promise.all(healths.map((each) => loadFirst(read, id, each)))).flat(),
    5000,
  );
  if (total === 0) return null;
  return (
    <Card title="Devices that are not healthy" flush>
      <When of={loaded}>
        {(results) => (
          <>
            <Table columns={["Device", "Health", "Reason"]} wraps>
              {results.map(({ device, health, health_reason, result }) => (
                <tr key={device}>
                  <td>
                    <DeviceLink id={device} />
                  </td>
                  <td>{health && <HealthBadge health={health} />}</td>
                  <td class="text">{health_reason ?? valueText(result ?? "")}</td>
                </tr>
              ))}
            </Table>
            {total > results.length && (
              <p class="pager muted">
                These are {results.length} of {number(total)}. Results lists all of them.
              </p>
            )}
          </>
        )}
      </When>
    </Card>
  );
}
