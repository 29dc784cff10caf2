// A rule's options beside a sample message.
import type { VNode } from "preact";
import { useEffect } from "preact/hooks";
import { call, callQuietly, path } from "../../api/client";
import { mergeEdits, putDefinition } from "../../api/definitions";
import { useAction, useDraft } from "../../api/hooks";
import { may } from "../../api/session";
import type { JsonObject, Schema } from "../../api/types";
import { useSaved } from "../../drafts";
import { FileField } from "../../ui/FileField";
import { linesOf } from "../../ui/format";
import { Field, Form } from "../../ui/forms";
import { Card, Failure } from "../../ui/parts";
import { RuleTrial } from "./RuleTrial";

type Values = Record<string, string>;

interface Option {
  key: string;
  label: string;
  hint?: string;
  example?: string;
  repeats?: boolean;
  rows?: number;
  /** The first is the default, which is not sent. */
  choices?: string[];
  /** An option that does not apply is neither shown nor sent. */
  applies?: (values: Values) => boolean;
}

const splits = (values: Values) => Boolean(values.split?.trim());
const isState = (values: Values) => values.to?.trim() === "$state";
const isProtobuf = (values: Values) => values.payload === "protobuf";

const OPTIONS: Option[] = [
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
  { key: "split", label: "Split", hint: "An array whose elements become records." },
  {
    key: "each_key",
    label: "Key, for each element",
    hint: "For a message that holds many devices.",
    example: "${id}",
    applies: splits,
  },
  { key: "each_where", label: "Where, for each element", applies: splits },
  {
    key: "each_select",
    label: "Select, for each element",
    example: "value as ${name}",
    repeats: true,
    applies: splits,
  },
  {
    key: "pace",
    label: "Pace",
    hint: "The interval at which the elements appear in the stream.",
    example: "1s",
    applies: splits,
  },
  {
    key: "transient",
    label: "Transient",
    hint: "Fields that are true of one message only, such as an alarm.",
    applies: isState,
  },
  { key: "time", label: "Time", hint: "Empty means the time of arrival.", applies: isState },
  {
    key: "position",
    label: "Position",
    hint: "Empty finds it by the names of the fields.",
    example: "gps.lat, gps.lon",
    applies: isState,
  },
  {
    key: "time_zone",
    label: "Time zone",
    hint: "For times that state none. Empty means UTC.",
    example: "Asia/Seoul",
  },
  {
    key: "compression",
    label: "Compression",
    choices: ["none", "auto", "gzip", "zstd", "lz4", "snappy"],
  },
  {
    key: "payload",
    label: "Payload format",
    choices: ["json", "cbor", "msgpack", "raw", "protobuf"],
  },
  {
    key: "proto_message",
    label: "Message type",
    hint: "Empty means the only type that no other type uses.",
    applies: isProtobuf,
  },
  {
    key: "proto",
    label: "Schema",
    hint: "The text of a .proto file.",
    rows: 6,
    applies: (values) => isProtobuf(values) && !values.proto_descriptor_set,
  },
  {
    key: "proto_descriptor_set",
    label: "Descriptor set",
    hint: "In base64. Clear it to enter a .proto file.",
    rows: 3,
    applies: (values) => isProtobuf(values) && Boolean(values.proto_descriptor_set),
  },
];

/** Keeps the options of `original` that the form does not show. */
function definitionOf(original: JsonObject, values: Values): JsonObject {
  const definition = { ...original };
  delete definition.name;
  for (const { key, repeats, applies } of OPTIONS) {
    const text = values[key] ?? "";
    const lines = (repeats ? text.split("\n") : [text]).filter((line) => line.trim() !== "");
    if (lines.length === 0 || applies?.(values) === false) delete definition[key];
    else definition[key] = lines.length === 1 ? (lines[0] ?? "") : lines;
  }
  return definition;
}

async function save(name: string, edited: JsonObject, loaded?: JsonObject): Promise<void> {
  // An incomplete answer has all the names too.
  const { rules } = await call<Schema<"Rules">>("GET", path("rules"));
  if (!loaded && rules.some((rule) => rule.name === name)) {
    throw new Error(`A rule named ${name} exists. Choose another name.`);
  }
  const url = path(["rules", name]);
  const [definition, version] = loaded ? await mergeEdits(url, loaded, edited) : [edited, 0];
  // An invalid rule must not leave a new stream behind.
  await callQuietly("POST", path(["rules", name, "test"]), { rule: definition, topic: "check" });
  const target = linesOf(definition.to).trim();
  const { streams } = await call<Schema<"Streams">>("GET", path("streams"));
  if (target !== "$state" && !streams.some((stream) => stream.name === target)) {
    await putDefinition(path(["streams", target]), {}, 0);
  }
  await putDefinition(url, definition, version);
}

export function RuleEditor({ name, original }: { name?: string; original: JsonObject }): VNode {
  const rule = useDraft<Values>({
    name: name ?? "",
    ...Object.fromEntries(OPTIONS.map(({ key }) => [key, linesOf(original[key])])),
  });
  const saving = useAction();
  const saved = useSaved();
  const submit = () => save(rule.values.name ?? "", definition, name ? original : undefined);
  const definition = definitionOf(original, rule.values);
  // An error is about the input as it was.
  const clearSaving = saving.clear;
  useEffect(() => clearSaving(), [clearSaving, rule.values]);
  const isReadOnly = !may("putRule");
  return (
    <div class="columns">
      <Card title="Rule">
        <Form onSubmit={() => saving.run(() => submit().then(() => saved("pipeline")))}>
          {!name && (
            <Field label="Name">
              <input required {...rule.bind("name")} />
            </Field>
          )}
          {OPTIONS.map(({ key, label, hint, example, repeats, rows, choices, applies }) => {
            if (applies?.(rule.values) === false) return null;
            if (choices) {
              const { value, onInput } = rule.bind(key);
              return (
                <Field key={key} label={label}>
                  <select
                    name={key}
                    disabled={isReadOnly}
                    value={value === choices[0] ? "" : value}
                    onInput={onInput}
                  >
                    {choices.map((word, place) => (
                      <option key={word} value={place === 0 ? "" : word}>
                        {word}
                      </option>
                    ))}
                  </select>
                </Field>
              );
            }
            const common = {
              class: "mono",
              placeholder: isReadOnly || name ? "" : example,
              readOnly: isReadOnly,
              required: key === "from" || key === "to",
              ...rule.bind(key),
            };
            return (
              <Field key={key} label={label} hint={hint}>
                {repeats || rows ? (
                  <textarea rows={rows ?? 2} {...common} />
                ) : (
                  <input {...common} />
                )}
              </Field>
            );
          })}
          {isProtobuf(rule.values) && !isReadOnly && (
            <FileField
              label="Schema file"
              hint="A .proto file, or a descriptor set if it imports other files."
              maxKiB={128}
              onRead={({ content, isBinary }) =>
                rule.set({
                  proto: isBinary ? "" : content,
                  proto_descriptor_set: isBinary ? content : "",
                })
              }
            />
          )}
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
      {may("testRule") && <RuleTrial name={rule.values.name || "new"} rule={definition} />}
    </div>
  );
}
