// The records of a stream, newest first.
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { usePoll } from "../../api/hooks";
import type { StreamRecord } from "../../api/types";
import { useParameter } from "../../router";
import { moment, payloadText, shorten } from "../../ui/format";
import { Card, Empty, Table, When } from "../../ui/parts";
import { readNewest, type Newest, type Place } from "./newest";
import "./Records.css";

function timeOf(text: string): number {
  return /^\d+$/.test(text) ? Number(text) : Date.parse(text);
}

function Row({ record }: { record: StreamRecord }) {
  return (
    <tr>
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
  );
}

/** Opens at the newest page. Give it a new `key` when the address changes. */
export function Records({ stream }: { stream: string }): VNode {
  const [key] = useParameter("key");
  const [from] = useParameter("from");
  const [to] = useParameter("to");
  // The last record of each newer page.
  const [trail, setTrail] = useState<Place[]>([]);
  const before = trail.at(-1);
  const range = { stream, key, from: timeOf(from) || 0, to: timeOf(to) || Infinity, before };
  const page = usePoll<Newest>(
    JSON.stringify(range),
    (read, previous) => readNewest(read, range, previous),
    5000,
  );
  const last = page.data?.olderAt ? page.data.records.at(-1) : undefined;
  // A disabled button would lose the keyboard's focus while the next page loads.
  const step = (label: string, next?: Place[]) => (
    <button type="button" aria-disabled={!next} onClick={() => next && setTrail(next)}>
      {label}
    </button>
  );
  const pager = (
    <div class="row record-pager" data-repeats>
      <span class="muted">Page {trail.length + 1}</span>
      {step("Newest", before && [])}
      {step("Newer", before && trail.slice(0, -1))}
      {step("Older", last && [...trail, last])}
    </div>
  );
  return (
    <Card title="Records" tools={pager} flush>
      <When of={page}>
        {({ records }) =>
          records.length === 0 ? (
            <Empty brief title={before ? "No older record is left." : "No record matches."} />
          ) : (
            <Table wraps columns={["Received", "Key", "Payload"]}>
              {records.map((record) => (
                <Row key={[record.lane, record.offset, record.part].join()} record={record} />
              ))}
            </Table>
          )
        }
      </When>
    </Card>
  );
}
