// The form of a sink. The broker lists the options of each kind.
import type { VNode } from "preact";
import { useEffect } from "preact/hooks";
import { call, path } from "../../api/client";
import { mergeEdits, putDefinition } from "../../api/definitions";
import { useAction, useDraft } from "../../api/hooks";
import type { JsonObject, Schema, SinkOption, SinkOptions } from "../../api/types";
import { useSaved } from "../../drafts";
import { linesOf } from "../../ui/format";
import { Field, Form } from "../../ui/forms";
import { Card, Failure, Note, Table } from "../../ui/parts";
import { SinkTest } from "./SinkTest";

type Values = Record<string, string>;

function definitionOf(options: SinkOption[], values: Values): JsonObject {
  const definition: JsonObject = { kind: values.kind ?? "" };
  for (const { key } of options) {
    const lines = (values[key] ?? "").split("\n").filter((line) => line.trim() !== "");
    if (lines.length > 0) definition[key] = lines.length === 1 ? (lines[0] ?? "") : lines;
  }
  return definition;
}

async function save(name: string, edited: JsonObject, loaded?: JsonObject): Promise<void> {
  // An incomplete answer has all the names too.
  const { sinks } = await call<Schema<"Sinks">>("GET", path("sinks"));
  if (!loaded && sinks.some((sink) => sink.name === name)) {
    throw new Error(`A sink named ${name} exists. Choose another name.`);
  }
  const url = path(["sinks", name]);
  const [definition, version] = loaded ? await mergeEdits(url, loaded, edited) : [edited, 0];
  await putDefinition(url, definition, version);
}

function placeholderOf(option: SinkOption): string {
  if (!option.secret || option.key === "url") return option.default;
  return (option.key === "header" ? "Authorization Bearer " : "") + "${secret:NAME}";
}

function OptionField(props: {
  option: SinkOption;
  value?: string;
  onInput: (event: Event) => void;
}) {
  const { option, value = "", onInput } = props;
  const text = { class: "mono", placeholder: placeholderOf(option), value, onInput };
  return (
    <Field label={option.key} hint={option.help}>
      {option.words ? (
        <select value={value || option.default} onInput={onInput}>
          {option.words.split(" ").map((word) => (
            <option key={word}>{word}</option>
          ))}
        </select>
      ) : option.repeats ? (
        <textarea rows={2} {...text} />
      ) : (
        <input required={option.key === "from"} {...text} />
      )}
    </Field>
  );
}

function PermittedHosts({ hosts }: Pick<SinkOptions, "hosts">) {
  if (hosts.length === 0) {
    return (
      <Note tone="plain">
        The configuration file permits no host. Add <code>api_sink_host HOST:PORT</code> on every
        node, and reload.
      </Note>
    );
  }
  return (
    <Card title="Permitted hosts" flush>
      <Table columns={["Host", "Credentials"]}>
        {hosts.map(({ host, secrets, node_aws }, place) => (
          <tr key={place}>
            <td>{host}</td>
            <td>
              {secrets.map((name) => (
                <div key={name} class="mono">{`\${secret:${name}}`}</div>
              ))}
              {node_aws && "The node's AWS credentials"}
            </td>
          </tr>
        ))}
      </Table>
    </Card>
  );
}

export function SinkEditor(props: SinkOptions & { name?: string; original: JsonObject }): VNode {
  const { name, original, kinds } = props;
  const initial: Values = {
    name: "",
    kind: "http",
    ...Object.fromEntries(Object.entries(original).map(([key, value]) => [key, linesOf(value)])),
  };
  const { values, set, bind } = useDraft(initial);
  const isEdited = Object.entries(values).some(([key, value]) => value !== (initial[key] ?? ""));
  const saving = useAction();
  const saved = useSaved();
  const clearSaving = saving.clear;
  useEffect(() => clearSaving(), [clearSaving, values]);
  const options = kinds.find(({ kind }) => kind === values.kind)?.options ?? [];
  // An option of the same name can mean something else for another kind.
  const changeKind = (kind: string) =>
    set({ ...Object.fromEntries(options.map(({ key }) => [key, ""])), from: values.from, kind });
  const fields = (areMain: boolean) =>
    options
      .filter((option) => (option.default === "" || option.key in original) === areMain)
      .map((option) => <OptionField key={option.key} option={option} {...bind(option.key)} />);
  const submit = () =>
    save(values.name ?? "", definitionOf(options, values), name ? original : undefined);
  const saveButton = (
    <button class="primary" disabled={saving.busy}>
      Save sink
    </button>
  );
  return (
    <div class="columns wide-first">
      <Card title="Sink">
        <Form onSubmit={() => saving.run(() => submit().then(() => saved("pipeline")))}>
          {!name && (
            <Field label="Name">
              <input required {...bind("name")} />
            </Field>
          )}
          <Field label="Kind">
            <select
              name="kind"
              value={values.kind}
              onInput={(event) => changeKind(event.currentTarget.value)}
            >
              {kinds.map(({ kind }) => (
                <option key={kind}>{kind}</option>
              ))}
            </select>
          </Field>
          {fields(true)}
          <details>
            <summary>More options</summary>
            <div class="stack">{fields(false)}</div>
          </details>
          <Failure error={saving.error} />
          {name ? (
            <SinkTest name={name} isEdited={isEdited}>
              {saveButton}
            </SinkTest>
          ) : (
            <div class="row">{saveButton}</div>
          )}
        </Form>
      </Card>
      <PermittedHosts hosts={props.hosts} />
    </div>
  );
}
