// The list of campaigns, and the form that starts one.
import { Fragment, type VNode } from "preact";
import { useState } from "preact/hooks";
import { call, callQuietly, getOrNull, path, requireComplete } from "../api/client";
import { newId } from "../api/commands";
import { suggestTags } from "../api/doubts";
import { useAction, useDraft } from "../api/hooks";
import { may } from "../api/session";
import type { Campaign } from "../api/types";
import { useRemembered, useSaved } from "../drafts";
import { href } from "../router";
import { count, moment, number, sentence, shorten, zoneAt } from "../ui/format";
import { ConfirmDialog, Field, Form, WHOLE_NUMBER } from "../ui/forms";
import {
  Card,
  Count,
  Empty,
  Facts,
  Failure,
  Note,
  PageHead,
  Table,
  Time,
  Warnings,
  When,
} from "../ui/parts";
import {
  CampaignBadge,
  CampaignProgress,
  commandFacts,
  failuresOf,
  selectionOf,
  titleOf,
  useCampaigns,
} from "./Campaign";
import { CommandFields, useCommandDraft } from "./CommandFields";
import { HeldCommands } from "./HeldCommands";

/** The current minute still means now. */
const START_TOLERANCE_MS = 60_000;

interface Review {
  dryRun: Campaign;
  /** Starts the campaign with the request and the devices of the dry run. */
  start: () => Promise<Campaign>;
}

function warningsOf({ warnings = [], unknown_devices: unknown = [] }: Campaign): string[] {
  if (!unknown) return [...warnings, "The ids were not checked, because a node is unreachable."];
  if (unknown.length === 0) return warnings;
  const ids = shorten(unknown.map((id) => `'${id}'`).join(", "));
  return [...warnings, `No device is known for ${count(unknown.length, "id")}: ${ids}`];
}

function leftOutText({ left_out }: Campaign): string {
  if (!left_out) return "";
  return `The condition is unknown for ${count(left_out, "device")}, which the campaign leaves out. To select a device that lacks a value, add "or FIELD is null".`;
}

function ReviewDialog({ dryRun, start, onClose }: Review & { onClose: () => void }) {
  const { devices, preview = [] } = dryRun;
  const warnings = warningsOf(dryRun);
  const others = devices - preview.length;
  const saved = useSaved();
  return (
    <ConfirmDialog
      title={`Send to ${count(devices, "device")}?`}
      verb="Start campaign"
      isDestructive={warnings.length > 0}
      work={() => start().then(({ id }) => saved("commands", id))}
      onClose={onClose}
    >
      <div class="stack">
        <Warnings texts={warnings} />
        <p>
          The command <code>{dryRun.command.name}</code> goes to <code>{selectionOf(dryRun)}</code>,
          online or not. A command that a device has received cannot be taken back.
        </p>
        {preview.length > 0 && (
          <p class="detail">
            {preview.map((id, index) => (
              <Fragment key={id}>
                {index > 0 && ", "}
                <code>
                  <bdi>{id}</bdi>
                </code>
              </Fragment>
            ))}
            {others > 0 && ` and ${number(others)} more`}
          </p>
        )}
        <Facts rows={commandFacts(dryRun)} />
        {leftOutText(dryRun) && <Note tone="plain">{leftOutText(dryRun)}</Note>}
      </div>
    </ConfirmDialog>
  );
}

function parseTags(lines: string): Record<string, string> {
  const pairs = lines
    .trim()
    .split(/\s*\n\s*/)
    .map((line): [string, string] => {
      const [, key, value = ""] = /^(.+?)=(.*)$/.exec(line) ?? [];
      if (!key) throw new Error("Write each tag as KEY=VALUE on its own line.");
      return [key.trim(), value.trim()];
    });
  if (new Set(pairs.map(([key]) => key.toLowerCase())).size < pairs.length) {
    throw new Error(
      "A tag is given twice. For one of several values, write tag('KEY') in ('a', 'b') under Only where.",
    );
  }
  return Object.fromEntries(pairs);
}

function NewCampaign() {
  const draft = useCommandDraft("600");
  const { values, bind } = useDraft({
    id: "",
    match: "",
    where: "",
    devices: "",
    tags: "",
    start_at: "",
    rate: "",
    failed_percent: "",
    min_results: "",
  });
  const [planned, setPlanned] = useState<Review>();
  const action = useAction();
  // After an error the campaign may have been stored, so the next attempt keeps its id.
  const [attemptedId, setAttemptedId] = useRemembered("attempt", "");
  const review = async () => {
    const earlier = attemptedId && (await getOrNull<Campaign>(path(["campaigns", attemptedId])));
    if (earlier && earlier.state !== "preparing") {
      setAttemptedId(() => "");
      throw new Error(
        `The earlier attempt was stored, and is ${earlier.state}. Review again only for a second campaign.`,
      );
    }
    const command = draft.json();
    const plan = {
      id: values.id || attemptedId || newId(),
      match: values.match || undefined,
      where: values.where || undefined,
      devices: values.devices.trim() ? values.devices.trim().split(/\s*\n\s*/) : undefined,
      tags: values.tags.trim() ? parseTags(values.tags) : undefined,
      start_at: values.start_at ? Date.parse(values.start_at) : undefined,
      rate: Number(values.rate) || undefined,
      abort: values.failed_percent
        ? {
            failed_percent: Number(values.failed_percent),
            min_results: Number(values.min_results) || 10,
          }
        : undefined,
    };
    const post = (send: typeof call, more: object) => {
      const fields = JSON.stringify({ ...plan, ...more }).slice(0, -1);
      return send<Campaign>("POST", path("campaigns"), `${fields},"command":${command}}`);
    };
    const dryRun = await post(callQuietly, { dry_run: true });
    // The broker answers a repeated request with the stored campaign, also in a dry run.
    if (dryRun.state !== "preparing") {
      throw new Error(
        `This campaign exists already, so nothing will be sent. It was created at ${moment(dryRun.created_at)}, and is ${dryRun.state}. To send the command again, choose another id.`,
      );
    }
    requireComplete(dryRun);
    dryRun.warnings = await suggestTags(dryRun.warnings);
    if (dryRun.devices === 0) {
      const reasons = [...dryRun.warnings.map(sentence), leftOutText(dryRun)];
      throw new Error(["No known device matches this selection.", ...reasons].join(" ").trim());
    }
    if (plan.start_at && plan.start_at + START_TOLERANCE_MS < dryRun.created_at) {
      throw new Error(`The start ${moment(plan.start_at)} is in the past. To start now, clear it.`);
    }
    const start = () => {
      setAttemptedId(() => plan.id);
      return post(call, { selection: dryRun.selection });
    };
    setPlanned({ dryRun, start });
  };
  return (
    <Card title="New campaign">
      <Form onSubmit={() => action.run(review)}>
        <CommandFields draft={draft} isCampaign />
        <div class="fields">
          <Field label="Devices" hint="* matches any text.">
            <input
              class="mono"
              required={!values.devices.trim()}
              placeholder="car-*"
              {...bind("match")}
            />
          </Field>
          <Field label="Only where" hint="Optional. Tests the state and tag('KEY').">
            <input class="mono" placeholder="speed = 0" {...bind("where")} />
          </Field>
          <Field label="Devices per second">
            <input {...WHOLE_NUMBER} placeholder="no limit" {...bind("rate")} />
          </Field>
          <Field
            label="Abort at % failed"
            hint={`Applies after ${Number(values.min_results) || 10} results.`}
          >
            <input {...WHOLE_NUMBER} placeholder="never" {...bind("failed_percent")} />
          </Field>
        </div>
        <details open={Boolean(values.devices || values.tags || values.start_at || values.id)}>
          <summary>More options</summary>
          <div class="fields">
            <Field label="List of ids" hint="One on each line, in place of a pattern.">
              <textarea class="mono" rows={2} {...bind("devices")} />
            </Field>
            <Field label="Only with tags" hint="KEY=VALUE on each line.">
              <textarea class="mono" rows={2} {...bind("tags")} />
            </Field>
            <Field label="Start" hint={`In ${zoneAt(Date.now())}. Empty means now.`}>
              <input type="datetime-local" {...bind("start_at")} />
            </Field>
            <Field label="Results before an abort">
              <input {...WHOLE_NUMBER} placeholder="10" {...bind("min_results")} />
            </Field>
            <Field label="Id of the campaign">
              <input placeholder="generated" {...bind("id")} />
            </Field>
          </div>
        </details>
        <Failure error={action.error} />
        <div class="row">
          <button class="primary" disabled={action.busy}>
            Review and start
          </button>
        </div>
      </Form>
      {planned && <ReviewDialog {...planned} onClose={() => setPlanned(undefined)} />}
    </Card>
  );
}

export function Commands(): VNode {
  const list = useCampaigns();
  const columns = ["Command", "Devices", "State", "Progress", "Total>", "Failed>", "Created"];
  return (
    <>
      <PageHead title="Commands">
        <a class="button" href={href("firmware")}>
          Firmware
        </a>
      </PageHead>
      <HeldCommands />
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
                        {titleOf(campaign)}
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
                    <td class="number">
                      <Count of={failuresOf(campaign)} />
                    </td>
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
