import type { ComponentChildren, VNode } from "preact";
import { call, path } from "../api/client";
import { FAILED_STATES } from "../api/commands";
import { useGet } from "../api/hooks";
import { may } from "../api/session";
import type { Campaign, CampaignResult } from "../api/types";
import { href, useParameter } from "../router";
import { exactDuration, moment, number, valueText } from "../ui/format";
import { Choice, ConfirmButton, usePager } from "../ui/forms";
import {
  Badge,
  Card,
  Count,
  DeviceLink,
  Empty,
  Facts,
  PageHead,
  Progress,
  Table,
  Time,
  useCount,
  Warnings,
  When,
} from "../ui/parts";
import { GuardText } from "./CommandFields";

const OPEN_STATES = ["preparing", "scheduled", "running"];

function total(campaign: Campaign, states: string[]): number {
  return states.reduce((sum, state) => sum + (campaign.totals[state] ?? 0), 0);
}

export function failuresOf(campaign: Campaign): number {
  return total(campaign, FAILED_STATES);
}

export function selectionOf({ match, where }: Campaign): string {
  return (match ?? (where ? "*" : "a list")) + (where ? ` where ${where}` : "");
}

/** Rows for Facts. */
export function commandFacts({
  command,
  abort,
  start_at,
  created_at,
}: Campaign): [string, ComponentChildren][] {
  const { payload = null, guard, group, expires_s = 60 } = command;
  return [
    ["Payload", payload === null ? null : <code>{valueText(payload)}</code>],
    ["Guard", guard ? <GuardText guard={guard} /> : "none"],
    ["Group", group],
    ["Expires after", exactDuration(expires_s)],
    ["Start", start_at > created_at ? moment(start_at) : "at once"],
    ["Aborts at", abort && `${abort.failed_percent} % failed, after ${abort.min_results} results`],
  ];
}

export function CampaignBadge({ campaign }: { campaign: Campaign }): VNode {
  const hasFailures = campaign.state === "completed" && failuresOf(campaign) > 0;
  return hasFailures ? (
    <Badge state="completed with failures" tone="warn" />
  ) : (
    <Badge state={campaign.state} />
  );
}

export function CampaignProgress({ campaign }: { campaign: Campaign }): VNode {
  const count = useCount();
  const succeeded = total(campaign, ["succeeded"]);
  const failed = failuresOf(campaign);
  const open = total(campaign, ["queued", "sent", "delivered", "accepted", "running"]);
  return (
    <Progress
      label={`${count(succeeded)} of ${count(campaign.devices)} succeeded, ${count(failed)} failed, ${count(open)} open`}
      total={campaign.devices}
      parts={[
        ["good", succeeded],
        ["bad", failed],
        ["busy", open],
      ]}
    />
  );
}

function Results({ campaign }: { campaign: Campaign }) {
  const [state, setState] = useParameter("state");
  const pager = usePager("results", state);
  const query = { state, limit: 50, after: pager.after };
  const page = useGet<{ results: CampaignResult[]; next: string | null }>(
    path(["campaigns", campaign.id, "results"], query),
  );
  const count = useCount();
  const states = Object.entries(campaign.totals)
    .filter(([name, size]) => size > 0 || name === state)
    .map(([name, size]): [string, string] => [name, `${name} ${count(size)}`]);
  const filter = (
    <Choice label="State" options={[["", "All"], ...states]} value={state} set={setState} />
  );
  return (
    <Card title="Results" tools={filter} flush>
      <Warnings texts={campaign.warnings} />
      <When of={page}>
        {({ results, next }) => (
          <>
            {results.length === 0 && <Empty title="No device on this page has this state" />}
            {results.length > 0 && (
              <Table columns={["Device", "State", "Changed", "Result"]}>
                {results.map((each) => (
                  <tr key={each.device}>
                    <td>
                      <DeviceLink id={each.device} />
                    </td>
                    <td>
                      <Badge state={each.state} />
                    </td>
                    <td>
                      <Time at={each.at} />
                    </td>
                    <td class="text mono">{valueText(each.result ?? "")}</td>
                  </tr>
                ))}
              </Table>
            )}
            {pager.controls(next)}
          </>
        )}
      </When>
    </Card>
  );
}

export function CampaignPage({ id }: { id: string }): VNode {
  const url = path(["campaigns", id]);
  const loaded = useGet<Campaign>(url, 1000);
  const shown = loaded.data;
  return (
    <>
      <PageHead
        title={shown?.command.name ?? "Campaign"}
        parent={["Commands", href("commands")]}
        badge={shown && <CampaignBadge campaign={shown} />}
      >
        {shown && OPEN_STATES.includes(shown.state) && may("cancelCampaign") && (
          <ConfirmButton
            title="Cancel this campaign?"
            verb="Cancel campaign"
            work={() => call("DELETE", url).then(loaded.reload)}
          >
            No further commands are sent. Commands that a device has acknowledged continue.
          </ConfirmButton>
        )}
      </PageHead>
      <When of={loaded}>
        {(campaign) => (
          <>
            <div class="card body stack">
              <CampaignProgress campaign={campaign} />
              <Facts
                rows={[
                  ["Devices", <Count of={campaign.devices} />],
                  ["Succeeded", <Count of={total(campaign, ["succeeded"])} />],
                  ["Failed", <Count of={failuresOf(campaign)} />],
                  ["Selection", <code>{selectionOf(campaign)}</code>],
                  ...commandFacts(campaign),
                  ["Sent by", campaign.sender],
                  ["Rate", campaign.rate && `${number(campaign.rate)} per second`],
                  ["Created", <Time at={campaign.created_at} />],
                  ["Id", <code>{campaign.id}</code>],
                ]}
              />
            </div>
            <Results campaign={campaign} />
          </>
        )}
      </When>
    </>
  );
}
