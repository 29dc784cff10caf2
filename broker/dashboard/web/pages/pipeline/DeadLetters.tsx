import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { call, getOrNull, path, requireComplete } from "../../api/client";
import { usePoll } from "../../api/hooks";
import { may } from "../../api/session";
import type { RecordPage } from "../../api/types";
import { href, useParameter } from "../../router";
import { number, payloadText, shorten, words } from "../../ui/format";
import { Choice, ConfirmButton, usePager } from "../../ui/forms";
import { Badge, Card, Empty, Note, Table, Time, When } from "../../ui/parts";

interface Redriven {
  taken: number;
  dead_letters: number;
  left_out: number;
  until?: string;
  more: boolean;
}

async function redrive(report: (text: string) => void): Promise<void> {
  let [taken, failed, skipped] = [0, 0, 0];
  let batch: Redriven | undefined;
  do {
    const body: object = { until: batch?.until };
    batch = await call<Redriven>("POST", path(["streams", "dead-letter", "redrive"]), body);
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
  const page = usePoll(`${hours}/${pager.after}`, (read) => {
    const start =
      Number(hours) > 0 ? Math.floor(Date.now() - Number(hours) * 3_600_000) : "earliest";
    const query = { from: pager.after ?? start, limit: 20 };
    return getOrNull<RecordPage>(path(["streams", "dead-letter", "records"], query), read);
  });
  const ranges: [string, string][] = [
    ["", "All"],
    ["24", "Last day"],
    ["1", "Last hour"],
  ];
  const tools = total > 0 && (
    <>
      <Choice label="Time range" options={ranges} value={hours} set={setHours} />
      <a href={href("streams", "dead-letter")}>Filter by key and time</a>
      {may("redrive") && (
        <ConfirmButton
          title="Redrive the dead letters?"
          verb="Redrive"
          work={() => redrive(setOutcome)}
        >
          Each dead letter that has not been redriven passes through its rule again. It stays in
          this list until its retention ends.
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
                {data.records.map((record, index) => (
                  <tr key={index}>
                    <td>
                      <Time at={record.received_at} />
                    </td>
                    <td>{record.rule}</td>
                    <td class="text">
                      <Badge state={words(record.note ?? "")} tone="bad" />
                      <p class="detail">{record.note_text}</p>
                    </td>
                    <td class="text mono">{shorten(record.topic ?? "")}</td>
                    <td class="text mono">{shorten(payloadText(record))}</td>
                  </tr>
                ))}
              </Table>
            ) : (
              pager.empty(
                <Empty title="No dead letters">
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
