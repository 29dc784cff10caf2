import type { ComponentChildren, VNode } from "preact";
import { call, path } from "../api/client";
import { FAILED_STATES } from "../api/commands";
import { useGet, type Loaded } from "../api/hooks";
import { may } from "../api/session";
import type { Campaign, Narrowed, Schema } from "../api/types";
import { href, useParameter } from "../router";
import { exactDuration, moment, number, valueText, words } from "../ui/format";
import { Choice, ConfirmButton, usePager } from "../ui/forms";
import { Message } from "../ui/Message";
import {
  Badge,
  Card,
  Count,
  DeviceLink,
  Empty,
  Facts,
  LoadState,
  Note,
  PageHead,
  Progress,
  Table,
  Time,
  useCount,
  Warnings,
  When,
} from "../ui/parts";
import { GuardText } from "./CommandFields";
import { BAD_HEALTHS, HealthBadge, HealthProgress, HEALTHS, sumOf } from "./rollout/health";
import { PauseButton } from "./rollout/PauseButton";
import { Stages } from "./rollout/Stages";
import { UnhealthyDevices } from "./rollout/UnhealthyDevices";

const OPEN_STATES = ["preparing", "scheduled", "running", "paused"];

export function useCampaigns(): Loaded<Narrowed<Schema<"Campaigns">, { campaigns: Campaign[] }>> {
  return useGet(path("campaigns"));
}

function total(campaign: Campaign, states: string[]): number {
  return states.reduce((sum, state) => sum + (campaign.totals[state] ?? 0), 0);
}

/** In a rollout, a device can fail after its command has succeeded. */
export function failuresOf(campaign: Campaign): number {
  const { rollout } = campaign;
  return rollout ? sumOf(rollout.stages, BAD_HEALTHS) : total(campaign, FAILED_STATES);
}

export function titleOf({ firmware, command }: Campaign): string {
  return firmware ? `${firmware.name} ${firmware.version}` : command.name;
}

export function selectionOf({ match, where }: Campaign): string {
  return (match ?? (where ? "*" : "a list")) + (where ? ` where ${where}` : "");
}

/** Rows for Facts. */
export function commandFacts({
  command,
  firmware,
  abort,
  start_at,
  created_at,
}: Campaign): [string, ComponentChildren][] {
  const { payload = null, guard, group, expires_s = 60 } = command;
  return [
    ["Payload", payload === null || firmware ? null : <code>{valueText(payload)}</code>],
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
  if (campaign.rollout) return <HealthProgress stages={campaign.rollout.stages} />;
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

/** The results of a rollout are filtered by health, and those of another campaign by state. */
function Results({ campaign }: { campaign: Campaign }) {
  const { rollout } = campaign;
  const [parameter, label] = rollout ? ["health", "Health"] : ["state", "State"];
  const [state, setState] = useParameter(parameter);
  const pager = usePager("results", state);
  const query = { [parameter]: state, limit: 50, after: pager.after };
  const page = useGet<Schema<"CampaignResults">>(
    path(["campaigns", campaign.id, "results"], query),
  );
  const count = useCount();
  const sizes = rollout
    ? HEALTHS.map((health) => [health, sumOf(rollout.stages, [health])] as const)
    : Object.entries(campaign.totals);
  const states = sizes
    .filter(([name, size]) => size > 0 || name === state)
    .map(([name, size]): [string, string] => [name, `${words(name)} ${count(size)}`]);
  const filter = (
    <Choice label={label} options={[["", "All"], ...states]} value={state} set={setState} />
  );
  return (
    <Card title="Results" tools={filter} flush>
      <Warnings texts={campaign.warnings} />
      <When of={page}>
        {({ results, next }) => (
          <>
            {results.length === 0 && <Empty title="No device on this page has this state" />}
            {results.length > 0 && (
              <Table
                columns={["Device", ...(rollout ? ["Health"] : []), "State", "Changed", "Result"]}
              >
                {results.map((each) => (
                  <tr key={each.device}>
                    <td>
                      <DeviceLink id={each.device} />
                    </td>
                    {rollout && <td>{each.health && <HealthBadge health={each.health} />}</td>}
                    <td>
                      <Badge state={each.state} />
                    </td>
                    <td>
                      <Time at={each.at} />
                    </td>
                    <td class="text">
                      {each.health_reason && <p>{each.health_reason}</p>}
                      <code>{valueText(each.result ?? "")}</code>
                    </td>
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

function RolloutCards({ campaign }: { campaign: Campaign }) {
  const { id, state, rollout } = campaign;
  if (!rollout) return null;
  return (
    <>
      {rollout.reason && (
        <Note tone={state === "paused" ? "warn" : "plain"}>
          {state === "paused" && <strong>The rollout is paused. </strong>}
          <Message text={rollout.reason} />
        </Note>
      )}
      <Stages rollout={rollout} version={campaign.firmware?.version} />
      <UnhealthyDevices id={id} rollout={rollout} />
    </>
  );
}

export function CampaignPage({ id }: { id: string }): VNode {
  const url = path(["campaigns", id]);
  const loaded = useGet<Campaign>(url, 1000);
  const shown = loaded.data;
  return (
    <>
      <PageHead
        title={shown ? titleOf(shown) : "Campaign"}
        parent={shown?.firmware ? ["Firmware", href("firmware")] : ["Commands", href("commands")]}
        badge={
          <LoadState.Provider value={loaded}>
            {shown && <CampaignBadge campaign={shown} />}
          </LoadState.Provider>
        }
      >
        {shown?.rollout && ["running", "paused"].includes(shown.state) && may("pauseCampaign") && (
          <PauseButton campaign={shown} onDone={loaded.reload} />
        )}
        {shown && OPEN_STATES.includes(shown.state) && may("cancelCampaign") && (
          <ConfirmButton
            title="Cancel this campaign?"
            verb="Cancel campaign"
            work={() => call("DELETE", url).then(loaded.reload)}
          >
            No further commands are sent.{" "}
            {shown.firmware ? (
              <>
                No download or installation begins. Devices keep the version that they have
                installed; <code>naru firmware rollback</code> sends an earlier one.
              </>
            ) : (
              "Commands that a device has acknowledged continue."
            )}
          </ConfirmButton>
        )}
      </PageHead>
      <When of={loaded}>
        {(campaign) => (
          <>
            <RolloutCards campaign={campaign} />
            <div class="card body stack">
              <CampaignProgress campaign={campaign} />
              <Facts
                rows={[
                  ["Devices", <Count of={campaign.devices} />],
                  ["Succeeded", <Count of={total(campaign, ["succeeded"])} />],
                  [
                    campaign.rollout ? "Not healthy" : "Failed",
                    <Count of={failuresOf(campaign)} />,
                  ],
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
