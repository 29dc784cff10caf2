// Tries a rule on a sample message.
import type { VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import { callQuietly, path } from "../../api/client";
import { useAction, useDraft } from "../../api/hooks";
import type { JsonObject, RuleVerdict } from "../../api/types";
import { FileField } from "../../ui/FileField";
import { count, leaves, sentence, valueText, words } from "../../ui/format";
import { Choice, Field, Form } from "../../ui/forms";
import { Card, Facts, Failure, Note } from "../../ui/parts";

const NOTATIONS: [string, string][] = [
  ["payload", "Text"],
  ["payload_base64", "Base64"],
  ["payload_hex", "Hex"],
];

function Outcome({ verdict }: { verdict: RuleVerdict }) {
  const { state, position, other_keys: otherKeys = [] } = verdict;
  if (!verdict.matched) return <Note tone="warn">No filter of the rule matches this topic.</Note>;
  if (verdict.dead_letter) {
    return (
      <Note tone="bad">
        <strong>Dead letter: {words(verdict.dead_letter)}</strong>
        <p>{verdict.reason}</p>
      </Note>
    );
  }
  if (verdict.skipped)
    return <Note tone="warn">The rule skips this message: {verdict.skipped}.</Note>;
  return (
    <>
      <Note tone="good">
        {count(verdict.records.length, state ? "sample" : "record")} in{" "}
        <code>{verdict.stream}</code> with the key <code>{verdict.key}</code>
        {otherKeys.length > 0 && <p>Further keys, not shown below: {otherKeys.join(", ")}</p>}
      </Note>
      <pre>{verdict.records.join("\n")}</pre>
      {state && (
        <>
          <h3>Resulting state</h3>
          <pre>
            {leaves(state)
              .map(([name, value]) => `${name}: ${valueText(value)}`)
              .join("\n")}
          </pre>
          <Facts
            rows={[
              ["Position", position ? `${position.lat}, ${position.lon}` : "None found"],
              ["Time of the fix", position && new Date(position.at).toISOString()],
            ]}
          />
        </>
      )}
    </>
  );
}

function Verdict({ verdict }: { verdict: RuleVerdict }) {
  return (
    <>
      {verdict.odd_field && <Note tone="warn">Left out: {verdict.odd_field}</Note>}
      {verdict.lookup_miss && <Note tone="warn">{sentence(verdict.lookup_miss)}</Note>}
      {verdict.unknown_fields > 0 && (
        <Note tone="warn">
          The schema lacks {count(verdict.unknown_fields, "field")} of this message.
        </Note>
      )}
      <Outcome verdict={verdict} />
    </>
  );
}

export function RuleTrial({ name, rule }: { name: string; rule: JsonObject }): VNode {
  const sample = useDraft({
    topic: "vehicles/car-0001/telemetry",
    payload: '{"speed": 120}',
    notation: "payload",
  });
  const { topic, payload, notation } = sample.values;
  const [tried, setTried] = useState<{ input: string; verdict: RuleVerdict }>();
  const { run, clear, busy, error } = useAction();
  const body = JSON.stringify({ rule, topic, [notation]: payload });
  const attempt = async () => {
    const url = path(["rules", name, "test"]);
    setTried({ input: body, verdict: await callQuietly<RuleVerdict>("POST", url, body) });
  };
  // An error is about the input as it was.
  useEffect(() => clear(), [clear, body]);
  return (
    <Card title="Try it on a sample">
      <Form onSubmit={() => run(attempt)}>
        <Field label="Sample topic">
          <input class="mono" required {...sample.bind("topic")} />
        </Field>
        <Field label="Sample payload">
          <textarea class="mono" rows={5} {...sample.bind("payload")} />
        </Field>
        <div class="row">
          <Choice
            label="Notation of the sample"
            options={NOTATIONS}
            value={notation}
            set={(chosen) => sample.set({ notation: chosen })}
          />
        </div>
        <FileField
          label="Sample file"
          maxKiB={256}
          onRead={({ content, isBinary }) =>
            sample.set({ payload: content, notation: isBinary ? "payload_base64" : "payload" })
          }
        />
        <div class="row">
          <button disabled={busy}>Try</button>
          <small>Nothing is stored or published.</small>
        </div>
        <Failure error={error} />
        {tried?.input === body && <Verdict verdict={tried.verdict} />}
      </Form>
    </Card>
  );
}
