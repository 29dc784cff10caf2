// The list of campaigns, and the form that starts one.
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { call, path } from "../api/client";
import { commandJson, newId } from "../api/commands";
import { useAction, useFields, useGet } from "../api/hooks";
import { may } from "../api/session";
import type { Campaign } from "../api/types";
import { href, navigate } from "../router";
import { count, number } from "../ui/format";
import { ConfirmDialog, ExpirySelect, Field, Form } from "../ui/forms";
import { Card, Empty, Failure, PageHead, Table, Time, When } from "../ui/parts";
import { CampaignBadge, CampaignProgress, failuresOf, selectionOf } from "./Campaign";

function NewCampaign() {
  const { values, bind } = useFields({
    name: "",
    payload: "",
    match: "",
    where: "",
    expires: "600",
    rate: "",
    abort: "",
  });
  const [planned, setPlanned] = useState<Campaign>();
  const action = useAction();
  const post = (id: string, isDryRun: boolean) => {
    const plan = JSON.stringify({
      id,
      dry_run: isDryRun,
      match: values.match,
      where: values.where || undefined,
      rate: Number(values.rate) || undefined,
      abort: values.abort ? { failed_percent: Number(values.abort), min_results: 10 } : undefined,
    });
    const fields = { name: values.name, expires_s: Number(values.expires) };
    const command = commandJson(fields, values.payload);
    return call<Campaign>("POST", path("campaigns"), `${plan.slice(0, -1)},"command":${command}}`);
  };
  const review = async () => {
    const dryRun = await post(newId(), true);
    if (dryRun.devices === 0) throw new Error("No known device matches this selection.");
    setPlanned(dryRun);
  };
  return (
    <Card title="New campaign">
      <Form onSubmit={() => action.run(review)}>
        <div class="fields">
          <Field label="Command">
            <input required placeholder="lock" {...bind("name")} />
          </Field>
          <Field label="Devices" hint="* matches any text.">
            <input class="mono" required placeholder="car-*" {...bind("match")} />
          </Field>
          <Field label="Only where" hint="Optional. Tests the state and tag('KEY').">
            <input class="mono" placeholder="speed = 0" {...bind("where")} />
          </Field>
          <Field label="Payload">
            <input class="mono" placeholder="optional JSON" {...bind("payload")} />
          </Field>
          <ExpirySelect {...bind("expires")} />
          <Field label="Devices per second">
            <input type="number" min={1} placeholder="no limit" {...bind("rate")} />
          </Field>
          <Field label="Abort at % failed" hint="Applies after 10 results.">
            <input type="number" min={1} max={100} placeholder="never" {...bind("abort")} />
          </Field>
        </div>
        <Failure error={action.error} />
        <div class="row">
          <button class="primary" disabled={action.busy}>
            Review and start
          </button>
        </div>
      </Form>
      {planned && (
        <ConfirmDialog
          title={`Send to ${count(planned.devices, "device")}?`}
          verb="Start campaign"
          work={() => post(planned.id, false).then(({ id }) => navigate("commands", id))}
          onClose={() => setPlanned(undefined)}
        >
          The command <code>{planned.command.name}</code> goes to{" "}
          <code>{selectionOf(planned)}</code>, online or not. A command that a device has received
          cannot be taken back.
        </ConfirmDialog>
      )}
    </Card>
  );
}

export function Commands(): VNode {
  const list = useGet<{ campaigns: Campaign[] }>(path("campaigns"));
  const columns = ["Command", "Devices", "State", "Progress", "Total>", "Failed>", "Created"];
  return (
    <>
      <PageHead title="Commands" />
      {may("createCampaign") && <NewCampaign />}
      <Card title="Campaigns" flush>
        <When of={list}>
          {({ campaigns }) =>
            campaigns.length === 0 ? (
              <Empty title="No campaigns yet">
                A campaign sends one command to many devices. For a single device, open it in the{" "}
                <a href={href("fleet")}>fleet</a>.
              </Empty>
            ) : (
              <Table columns={columns}>
                {campaigns.map((campaign) => (
                  <tr key={campaign.id}>
                    <td>
                      <a class="name" href={href("commands", campaign.id)} title={campaign.id}>
                        {campaign.command.name}
                      </a>
                    </td>
                    <td class="mono">
                      <span class="name">{selectionOf(campaign)}</span>
                    </td>
                    <td>
                      <CampaignBadge campaign={campaign} />
                    </td>
                    <td>
                      <CampaignProgress campaign={campaign} />
                    </td>
                    <td class="number">{number(campaign.devices)}</td>
                    <td class="number">{number(failuresOf(campaign))}</td>
                    <td>
                      <Time at={campaign.created_at} />
                    </td>
                  </tr>
                ))}
              </Table>
            )
          }
        </When>
      </Card>
    </>
  );
}
