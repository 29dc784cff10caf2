// Reads any stream that the token may read, by key and time, and edits its retention.
import type { VNode } from "preact";
import { getOrNull, path } from "../../api/client";
import { editDefinition } from "../../api/definitions";
import { useFields, useGet, usePoll } from "../../api/hooks";
import { may } from "../../api/session";
import type { JsonObject, Schema } from "../../api/types";
import { href, navigate, route, useParameter } from "../../router";
import { useStore } from "../../store";
import { linesOf, localTime, zoneAt } from "../../ui/format";
import { FormDialog, type Input } from "../../ui/FormDialog";
import { Field, FilterForm } from "../../ui/forms";
import { PageHead, Warnings } from "../../ui/parts";
import { Records } from "./Records";

const LIMITS: Input[] = [
  { key: "retention", label: "Retention", hint: "Older records are deleted, at once. Such as 7d." },
  {
    key: "retention_bytes",
    label: "Size",
    hint: "The oldest records beyond it are deleted. Such as 2G.",
  },
  {
    key: "wait_for_sinks",
    label: "Wait for sinks",
    hint: "false deletes an old record even if a sink has not sent it.",
  },
  {
    key: "follow_disk",
    label: "Follow the disk",
    hint: "true gives up the oldest sent records when the disk is short of space.",
  },
  { key: "keys_max", label: "Most keys" },
];

function Limits({ name }: { name: string }) {
  const url = path(["streams", name]);
  const { data, reload } = usePoll(url, () => getOrNull<JsonObject>(url), Infinity);
  if (!data || !may("putStream")) return null;
  return (
    <FormDialog
      title={`Limits of ${name}`}
      verb="Edit limits"
      inputs={LIMITS}
      initial={Object.fromEntries(LIMITS.map(({ key }) => [key, linesOf(data[key])]))}
      save={(_values, edits) => editDefinition(url, edits).then(reload)}
    />
  );
}

/** The key and the times are kept in the address. */
function Selection() {
  const [key, setKey] = useParameter("key");
  const [from, setFrom] = useParameter("from");
  const [to, setTo] = useParameter("to");
  const shown = (time: string) => (/^\d{1,14}$/.test(time) ? localTime(Number(time)) : "");
  const applied = { key, from: shown(from), to: shown(to) };
  const { values, bind } = useFields(applied);
  const apply = () => {
    setKey(values.key);
    setFrom(values.from && String(Date.parse(values.from)));
    setTo(values.to && String(Date.parse(values.to) + 999));
  };
  const zone = zoneAt(Date.now());
  return (
    <FilterForm isApplied={JSON.stringify(values) === JSON.stringify(applied)} apply={apply}>
      <Field label="Key">
        <input class="mono" placeholder="a device, or in the audit a caller" {...bind("key")} />
      </Field>
      <Field label={`From (${zone})`}>
        <input type="datetime-local" step={1} {...bind("from")} />
      </Field>
      <Field label={`To (${zone})`}>
        <input type="datetime-local" step={1} {...bind("to")} />
      </Field>
    </FilterForm>
  );
}

export function Streams({ name }: { name?: string }): VNode {
  const streams = useGet<Schema<"Streams">>(path("streams"), 10_000).data?.streams ?? [];
  const { query } = useStore(route);
  const problem = streams.find((each) => each.name === name)?.problem;
  const names = new Set([...streams.map((each) => each.name), ...(name ? [name] : [])]);
  return (
    <>
      <PageHead title={name ?? "Streams"} parent={["Pipeline", href("pipeline")]}>
        <select
          aria-label="Stream"
          value={name ?? ""}
          onInput={(event) => navigate("streams", event.currentTarget.value)}
        >
          {!name && <option value="">Choose a stream</option>}
          {[...names].map((each) => (
            <option key={each}>{each}</option>
          ))}
        </select>
        {name && <Limits name={name} />}
      </PageHead>
      <Warnings texts={problem ? [problem] : []} />
      {name && (
        <>
          <Selection key={query.toString()} />
          <Records key={`${name}?${query.toString()}`} stream={name} />
        </>
      )}
    </>
  );
}
