// A rule's options beside a sample message.
import type { VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import { call, get, path } from "../../api/client";
import { useAction, useFields } from "../../api/hooks";
import { may } from "../../api/session";
import type { Json, JsonObject, Rule, RuleVerdict, Stream } from "../../api/types";
import { navigate } from "../../router";
import { count, valueText, words } from "../../ui/format";
import { Field, Form } from "../../ui/forms";
import { Card, Failure, Note } from "../../ui/parts";

const OPTIONS = [
  {
    key: "from",
    label: "From topics",
    hint: "One filter on each line.",
    example: "vehicles/+/telemetry",
    repeats: true,
  },
  {
    key: "to",
    label: "To stream",
    hint: "A new stream is created. $state means device state.",
    example: "speeding",
  },
  {
    key: "key",
    label: "Key",
    hint: "Records with the same key keep their order.",
    example: "${topic[1]}",
  },
  { key: "where", label: "Where", example: "speed > 100" },
  {
    key: "select",
    label: "Select",
    hint: "Empty keeps the whole payload.",
    example: "speed, lat, lon",
    repeats: true,
  },
  { key: "split", label: "Split", hint: "An array whose elements become records.", example: "" },
];

function linesOf(value: Json | undefined): string {
  return [value ?? []].flat().map(valueText).join("\n");
}

/** Keeps the options of `original` that the form does not show. */
function definitionOf(original: JsonObject, values: Record<string, string>): JsonObject {
  const definition = { ...original };
  delete definition.name;
  for (const { key } of OPTIONS) {
    const lines = (values[key] ?? "").split("\n").filter((line) => line.trim() !== "");
    if (lines.length === 0) delete definition[key];
    else definition[key] = lines.length === 1 ? (lines[0] ?? "") : lines;
  }
  return definition;
}

async function save(name: string, definition: JsonObject, isNew: boolean): Promise<void> {
  const { rules } = await get<{ rules: Rule[] }>(path("rules"));
  if (isNew && rules.some((rule) => rule.name === name)) {
    throw new Error(`A rule named ${name} exists. Choose another name.`);
  }
  // An invalid rule must not leave a new stream behind.
  await call("POST", path(["rules", name, "test"]), { rule: definition, topic: "check" });
  const target = linesOf(definition.to).trim();
  const { streams } = await get<{ streams: Stream[] }>(path("streams"));
  if (target !== "$state" && !streams.some((stream) => stream.name === target)) {
    await call("PUT", path(["streams", target]), {});
  }
  await call("PUT", path(["rules", name]), definition);
  navigate("pipeline");
}

function Verdict({ verdict }: { verdict: RuleVerdict }) {
  if (!verdict.matched) return <Note tone="warn">No filter of the rule matches this topic.</Note>;
  if (verdict.dead_letter) {
    return (
      <Note tone="bad">
        <strong>Dead letter: {words(verdict.dead_letter)}</strong>
        <p>{verdict.reason}</p>
      </Note>
    );
  }
  if (!verdict.taken) return <Note tone="warn">The rule skips this message.</Note>;
  return (
    <>
      <Note tone="good">
        {count(verdict.records.length, "record")} in <code>{verdict.stream}</code> with the key{" "}
        <code>{verdict.key}</code>
      </Note>
      <pre>{verdict.records.join("\n")}</pre>
    </>
  );
}

export function RuleEditor({ name, original }: { name?: string; original: JsonObject }): VNode {
  const rule = useFields<Record<string, string>>({
    name: name ?? "",
    ...Object.fromEntries(OPTIONS.map(({ key }) => [key, linesOf(original[key])])),
  });
  const sample = useFields({ topic: "vehicles/car-0001/telemetry", payload: '{"speed": 120}' });
  const [tried, setTried] = useState<{ input: string; verdict: RuleVerdict }>();
  const [saving, trying] = [useAction(), useAction()];
  const definition = definitionOf(original, rule.values);
  const body = JSON.stringify({ rule: definition, ...sample.values });
  const attempt = async () => {
    const url = path(["rules", rule.values.name || "new", "test"]);
    setTried({ input: body, verdict: await call<RuleVerdict>("POST", url, body) });
  };
  // An error is about the input as it was.
  const [clearSaving, clearTrying] = [saving.clear, trying.clear];
  useEffect(() => clearSaving(), [clearSaving, rule.values]);
  useEffect(() => clearTrying(), [clearTrying, body]);
  const isReadOnly = !may("putRule");
  return (
    <div class="columns">
      <Card title="Rule">
        <Form onSubmit={() => saving.run(() => save(rule.values.name ?? "", definition, !name))}>
          {!name && (
            <Field label="Name">
              <input required {...rule.bind("name")} />
            </Field>
          )}
          {OPTIONS.map(({ key, label, hint, example, repeats }) => {
            const common = {
              class: "mono",
              placeholder: isReadOnly || name ? "" : example,
              readOnly: isReadOnly,
              required: key === "from" || key === "to",
              ...rule.bind(key),
            };
            return (
              <Field key={key} label={label} hint={hint}>
                {repeats ? <textarea rows={2} {...common} /> : <input {...common} />}
              </Field>
            );
          })}
          <Failure error={saving.error} />
          {!isReadOnly && (
            <div class="row">
              <button class="primary" disabled={saving.busy}>
                Save rule
              </button>
            </div>
          )}
        </Form>
      </Card>
      {may("testRule") && (
        <Card title="Try it on a sample">
          <Form onSubmit={() => trying.run(attempt)}>
            <Field label="Sample topic">
              <input class="mono" required {...sample.bind("topic")} />
            </Field>
            <Field label="Sample payload">
              <textarea class="mono" rows={5} {...sample.bind("payload")} />
            </Field>
            <div class="row">
              <button disabled={trying.busy}>Try</button>
              <small>Nothing is stored or published.</small>
            </div>
            <Failure error={trying.error} />
            {tried?.input === body && <Verdict verdict={tried.verdict} />}
          </Form>
        </Card>
      )}
    </div>
  );
}
