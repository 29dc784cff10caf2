// Reads any stream that the token may read, by key and time, and edits its retention.
import type { VNode } from "preact";
import { getOrNull, path } from "../../api/client";
import { editDefinition } from "../../api/definitions";
import { useFields, useGet, usePoll, type Read } from "../../api/hooks";
import { may } from "../../api/session";
import type { JsonObject, RecordPage, Stream } from "../../api/types";
import { href, navigate, route, useParameter } from "../../router";
import { useStore } from "../../store";
import { linesOf, localTime, moment, payloadText, shorten, zoneAt } from "../../ui/format";
import { FormDialog, type Input } from "../../ui/FormDialog";
import { Field, FilterForm, usePager } from "../../ui/forms";
import { Card, Empty, PageHead, Table, When } from "../../ui/parts";

const PAGE = 50;
const LIMITS: Input[] = [
  { key: "retention", label: "Retention", hint: "Older records are deleted, at once. Such as 7d." },
  {
    key: "retention_bytes",
    label: "Size",
    hint: "The oldest records beyond it are deleted. Such as 2G.",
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

/** Skips the empty pages that a key can cause. */
async function loadRecords(
  read: Read,
  name: string,
  query: Record<string, string>,
): Promise<RecordPage> {
  const page = await read<RecordPage>(
    path(["streams", name, "records"], { ...query, limit: PAGE }),
  );
  const goesOn = page.records.length === 0 && page.more && page.cursor !== query.from;
  return goesOn ? loadRecords(read, name, { ...query, from: page.cursor }) : page;
}

function Records({ name }: { name: string }) {
  const [key] = useParameter("key");
  const [start] = useParameter("from", "earliest");
  const [to] = useParameter("to");
  const pager = usePager("records", JSON.stringify([key, start, to]));
  const query = { key, from: pager.after ?? start, to };
  const page = usePoll(JSON.stringify(query), (read) => loadRecords(read, name, query), 5000);
  return (
    <Card title="Records" tools={<small>The records of one key are in order.</small>} flush>
      <When of={page}>
        {({ records, more, cursor }) => (
          <>
            {records.length === 0 ? (
              pager.empty(<Empty brief title="No record matches." />)
            ) : (
              <Table wraps columns={["Received", "Key", "Payload"]}>
                {records
                  .toSorted((a, b) => a.received_at - b.received_at)
                  .map((record, index) => (
                    <tr key={index}>
                      <td>{moment(record.received_at)}</td>
                      <td>
                        <span class="name" title={record.key}>
                          {record.key}
                        </span>
                      </td>
                      <td class="text mono">
                        {shorten(payloadText(record), 2000)}
                        {record.note && (
                          <p class="detail">
                            {record.rule}: {record.note_text}
                          </p>
                        )}
                      </td>
                    </tr>
                  ))}
              </Table>
            )}
            {pager.controls(more ? cursor : null)}
          </>
        )}
      </When>
    </Card>
  );
}

export function Streams({ name }: { name?: string }): VNode {
  const streams = useGet<{ streams: Stream[] }>(path("streams"), 10_000).data?.streams ?? [];
  const { query } = useStore(route);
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
      {name && (
        <>
          <Selection key={query.toString()} />
          <Records name={name} />
        </>
      )}
    </>
  );
}
