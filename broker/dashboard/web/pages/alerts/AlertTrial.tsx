// Shows the events that an alert would have had on a stream's stored records.
import type { VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import { callQuietly, path, requireComplete } from "../../api/client";
import { useAction, useDraft, useGet } from "../../api/hooks";
import type { JsonObject, Schema } from "../../api/types";
import { count } from "../../ui/format";
import { Field, Form } from "../../ui/forms";
import { Card, Failure, Note } from "../../ui/parts";
import { EventTable } from "./EventTable";

type Outcome = Schema<"AlertTrial">;

function Result({ outcome }: { outcome: Outcome }) {
  const { stream, records, raised, cleared, truncated, events } = outcome;
  return (
    <>
      <Note tone={truncated ? "warn" : "plain"}>
        Raised {count(raised, "time")} and cleared {count(cleared, "time")} in{" "}
        {count(records, "record")} of <code>{stream}</code>.
        {truncated && " The trial stopped early. Choose one device or a shorter period."}
        {events.length < raised + cleared && ` The table has ${count(events.length, "event")}.`}
      </Note>
      {records > 0 && outcome.unknown_fields.length > 0 && (
        <Note tone="warn">
          No record has <code>{outcome.unknown_fields.join(", ")}</code>. Check the spelling.
        </Note>
      )}
      {events.length > 0 && <EventTable events={events} subject="Device" />}
    </>
  );
}

export function AlertTrial({ alert }: { alert: JsonObject }): VNode {
  const rules = useGet<Schema<"Rules">>(path("rules"), Infinity);
  const streams = new Set(rules.data?.rules.map(({ to }) => to).filter((to) => to !== "$state"));
  const { values, bind } = useDraft({ stream: "", device: "", hours: "1" });
  const [tried, setTried] = useState<{ input: string; outcome: Outcome }>();
  const { run, clear, busy, error } = useAction();
  const input = JSON.stringify([alert, values]);
  // An error is about the input as it was.
  useEffect(() => clear(), [clear, input]);
  const attempt = async () => {
    const body = {
      alert,
      stream: values.stream || undefined,
      device: values.device || undefined,
      from: Date.now() - 3_600_000 * Number(values.hours),
    };
    setTried(undefined);
    const outcome = requireComplete(await callQuietly<Outcome>("POST", path("alert-trials"), body));
    setTried({ input, outcome });
  };
  return (
    <Card title="Try it on stored records" flush>
      <div class="body">
        <Form onSubmit={() => run(attempt)}>
          <div class="inline-fields">
            <Field label="Stream">
              <select {...bind("stream")}>
                <option value="">Automatic</option>
                {[...streams].map((name) => (
                  <option key={name}>{name}</option>
                ))}
              </select>
            </Field>
            <Field label="Period">
              <select {...bind("hours")}>
                <option value="1">Last hour</option>
                <option value="24">Last 24 hours</option>
                <option value="168">Last 7 days</option>
              </select>
            </Field>
            <Field label="One device">
              <input placeholder="optional" {...bind("device")} />
            </Field>
          </div>
          <div class="row">
            <button disabled={busy}>Try</button>
            <small>Nothing is stored or published.</small>
          </div>
          <Failure error={error} />
        </Form>
      </div>
      {tried?.input === input && <Result outcome={tried.outcome} />}
    </Card>
  );
}
