// Shows, edits and deletes the definition of an alert or a trip.
import type { VNode } from "preact";
import { useEffect } from "preact/hooks";
import { call, path } from "../../api/client";
import {
  createDefinition,
  listDefinitions,
  mergeEdits,
  putDefinition,
  withOptions,
  type Definition,
} from "../../api/definitions";
import { useAction, useDraft, usePoll } from "../../api/hooks";
import { may } from "../../api/session";
import { useSaved } from "../../drafts";
import { href, navigate } from "../../router";
import { linesOf } from "../../ui/format";
import { ConfirmButton, Field, Form } from "../../ui/forms";
import { Card, Empty, Failure, Note, PageHead, When } from "../../ui/parts";
import { AlertTrial } from "./AlertTrial";
import { ALERT, type Kind } from "./kinds";
import { OpenAlerts } from "./OpenAlerts";

function Editor({ kind, original }: { kind: Kind; original?: Definition }) {
  const { values, bind } = useDraft<Record<string, string>>({
    name: original?.name ?? "",
    ...Object.fromEntries(kind.options.map(({ key }) => [key, linesOf(original?.[key])])),
  });
  const { name = "", ...options } = values;
  const definition = withOptions(original, options);
  const { run, clear, busy, error } = useAction();
  // An error is about the input as it was.
  useEffect(() => clear(), [clear, values]);
  const saved = useSaved();
  const save = async () => {
    const url = path([kind.collection, name]);
    if (original) await putDefinition(url, ...(await mergeEdits(url, original, definition)));
    else await createDefinition(kind.collection, name, definition);
    saved("alerts");
  };
  const isInFile = original?.source === "file";
  const isReadOnly = isInFile || !may(kind.put);
  return (
    <div class="columns">
      <Card title="Definition">
        <Form onSubmit={() => run(save)}>
          {isInFile && (
            <Note tone="plain">
              The configuration file defines this {kind.noun}. Change it there, and reload.
            </Note>
          )}
          {!original && (
            <Field label="Name">
              <input required {...bind("name")} />
            </Field>
          )}
          {kind.options.map(({ key, label, hint, example }) => (
            <Field key={key} label={label} hint={hint}>
              <input
                class="mono"
                readOnly={isReadOnly}
                placeholder={original ? "" : example}
                {...bind(key)}
              />
            </Field>
          ))}
          <Failure error={error} />
          {!isReadOnly && (
            <div class="row">
              <button class="primary" disabled={busy}>
                Save {kind.noun}
              </button>
            </div>
          )}
        </Form>
      </Card>
      {kind === ALERT && may("tryAlert") && <AlertTrial alert={definition} />}
    </div>
  );
}

export function DefinitionPage({ kind, name }: { kind: Kind; name?: string }): VNode {
  const list = usePoll(name ?? null, () => listDefinitions(kind.collection), Infinity);
  const original = list.data?.find((each) => each.name === name);
  return (
    <>
      <PageHead title={name ?? `New ${kind.noun}`} parent={["Alerts", href("alerts")]}>
        {original?.source === "api" && may(kind.remove) && (
          <ConfirmButton
            title={`Delete this ${kind.noun}?`}
            verb="Delete"
            work={() =>
              call("DELETE", path([kind.collection, original.name])).then(() => navigate("alerts"))
            }
          >
            {kind.removal}
          </ConfirmButton>
        )}
      </PageHead>
      {!name &&
        (may(kind.put) ? (
          <Editor kind={kind} />
        ) : (
          <Empty title={`Your role cannot define ${kind.collection}`} />
        ))}
      {name && (
        <When of={list}>
          {() =>
            original ? (
              <Editor kind={kind} original={original} />
            ) : (
              <Empty title={`There is no such ${kind.noun}`} />
            )
          }
        </When>
      )}
      {original && kind === ALERT && <OpenAlerts limit={25} alert={name} />}
    </>
  );
}
