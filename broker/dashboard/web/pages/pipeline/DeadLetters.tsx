import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { callQuietly, getOrNull, path, requireComplete } from "../../api/client";
import { usePoll, type Read } from "../../api/hooks";
import { may } from "../../api/session";
import type { RecordPage, Schema, StreamRecord } from "../../api/types";
import { href, useParameter } from "../../router";
import { number, payloadText, shorten } from "../../ui/format";
import { Choice, ConfirmButton, usePager } from "../../ui/forms";
import { Badge, Card, Empty, Note, Table, Time, When } from "../../ui/parts";

/** The consumer whose position is the end of the redriven dead letters. */
const REDRIVER = "redrive";
const VIEWS: [string, string][] = [
  ["", "Not redriven"],
  ["all", "All"],
  ["24", "Last day"],
  ["1", "Last hour"],
];

interface Letters extends RecordPage {
  /** The places of those records that have been redriven. */
  redriven: Set<string>;
}

function placeOf({ lane, offset, part }: StreamRecord): string {
  return [lane, offset, part].join();
}

/** Without `start`, the page begins after the redriven dead letters. */
async function loadLetters(read: Read, start?: string): Promise<Letters | null> {
  const stream = ["streams", "dead-letter"];
  const listed = await getOrNull<Schema<"Consumers">>(path([...stream, "consumers"]), read);
  if (!listed) return null;
  const position = listed.consumers.find(({ name }) => name === REDRIVER)?.cursor;
  const from = start ?? position ?? "earliest";
  const readPage = (until?: string) =>
    read<RecordPage>(path([...stream, "records"], { from, until, limit: 20 }));
  // A cursor is opaque, so a second read that ends there finds the records before it.
  const [page, before] = await Promise.all([
    readPage(),
    position && position !== from ? readPage(position) : null,
  ]);
  return { ...page, redriven: new Set(before?.records.map(placeOf)) };
}

function startOf(hours: string): string | undefined {
  if (hours === "") return undefined;
  return Number(hours) > 0 ? `${Math.floor(Date.now() - Number(hours) * 3_600_000)}` : "earliest";
}

async function redrive(report: (text: string) => void): Promise<void> {
  let [taken, failed, skipped] = [0, 0, 0];
  let batch: Schema<"Redriven"> | undefined;
  do {
    const body: object = { until: batch?.until };
    batch = await callQuietly<Schema<"Redriven">>(
      "POST",
      path(["streams", "dead-letter", "redrive"]),
      body,
    );
    taken += batch.taken;
    failed += batch.dead_letters;
    skipped += batch.left_out;
    report(
      `Redrive: ${number(taken)} stored, ${number(failed)} failed again, ${number(skipped)} skipped.`,
    );
  } while (requireComplete(batch).more);
}

export function DeadLetters({ total }: { total: number }): VNode {
  const [hours, setHours] = useParameter("hours");
  const [outcome, setOutcome] = useState("");
  const pager = usePager("letters", hours);
  const page = usePoll(`${hours}/${pager.after}`, (read) =>
    loadLetters(read, pager.after ?? startOf(hours)),
  );
  const tools = total > 0 && (
    <>
      <Choice label="Dead letters to show" options={VIEWS} value={hours} set={setHours} />
      <a href={href("streams", "dead-letter")}>Filter by key and time</a>
      {may("redrive") && (
        <ConfirmButton
          title="Redrive the dead letters?"
          verb="Redrive"
          work={() => redrive(setOutcome).finally(page.reload)}
        >
          Each dead letter that has not been redriven passes through its rule again. If it fails
          again, it becomes a new dead letter.
        </ConfirmButton>
      )}
    </>
  );
  return (
    <Card title="Dead letters" tools={tools} flush>
      {outcome && <Note tone="busy">{outcome}</Note>}
      <When of={page}>
        {(data) => (
          <>
            {data?.records.length ? (
              <Table columns={["Received", "Rule", "Reason", "Topic", "Payload"]}>
                {data.records.map((record) => (
                  <tr key={placeOf(record)}>
                    <td>
                      <Time at={record.received_at} />
                    </td>
                    <td>{record.rule}</td>
                    <td class="text">
                      {data.redriven.has(placeOf(record)) ? (
                        <Badge state={`redriven: ${record.note ?? ""}`} tone="plain" />
                      ) : (
                        <Badge state={record.note ?? ""} tone="bad" />
                      )}
                      <p class="detail">{record.note_text}</p>
                    </td>
                    <td class="text mono">{shorten(record.topic ?? "")}</td>
                    <td class="text mono">{shorten(payloadText(record))}</td>
                  </tr>
                ))}
              </Table>
            ) : (
              pager.empty(
                <Empty
                  title={total > 0 && !hours ? "All dead letters are redriven" : "No dead letters"}
                >
                  Messages that a rule or sink cannot process appear here.
                </Empty>,
              )
            )}
            {pager.controls(data?.more ? data.cursor : null)}
          </>
        )}
      </When>
    </Card>
  );
}
