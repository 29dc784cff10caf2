// A button that opens a small form in a dialog.
import type { VNode } from "preact";
import type { Edit } from "../api/definitions";
import { fieldsOf, useFields, type Fields } from "../api/hooks";
import { useRemembered } from "../drafts";
import { ConfirmDialog, Field, type WHOLE_NUMBER } from "./forms";
import { Lifetime } from "./Lifetime";

export type Values = Record<string, string>;

export interface Input {
  /** The field of the API. */
  key: string;
  label: string;
  hint?: string;
  /** The first is the default. */
  choices?: string[];
  /** The value of a lifetime is its seconds, or empty. */
  type?: "password" | "datetime-local" | "lifetime";
  format?: typeof WHOLE_NUMBER;
  isRequired?: boolean;
}

interface Props {
  title: string;
  verb: string;
  inputs: Input[];
  initial?: Values;
  /** Gets every input, also the empty ones. Pass `edit` to editDefinition(). */
  save: (values: Values, edit: Edit) => Promise<unknown>;
}

function Dialog(props: Props & { first: Values; draft: Fields<Values>; onClose: () => void }) {
  const { title, inputs, save, first, draft, onClose } = props;
  const passwords = useFields<Values>({});
  const values = { ...draft.values, ...passwords.values };
  const isIncomplete = inputs.some(({ key, isRequired }) => isRequired && !values[key]);
  const valueOf = ({ key, type }: Input): [string, string] => {
    const text = values[key] ?? "";
    return [key, type === "password" ? text : text.trim()];
  };
  const edited = Object.fromEntries(inputs.map(valueOf));
  return (
    <ConfirmDialog
      title={title}
      verb="Save"
      isIncomplete={isIncomplete}
      work={() => save(edited, { loaded: first, edited })}
      onClose={onClose}
    >
      <div class="stack">
        {inputs.map(({ key, label, hint, choices, format, isRequired, type = "text" }) =>
          type === "lifetime" ? (
            <Lifetime
              key={key}
              name={key}
              label={label}
              optional={!isRequired}
              seconds={Number(values[key])}
              set={(seconds) => draft.set({ [key]: seconds ? String(seconds) : "" })}
            />
          ) : (
            <Field key={key} label={label} hint={hint}>
              {choices ? (
                <select {...draft.bind(key)}>
                  {choices.map((word) => (
                    <option key={word}>{word}</option>
                  ))}
                </select>
              ) : (
                <input
                  type={type as "text"}
                  {...format}
                  autocomplete={type === "password" ? "new-password" : "off"}
                  {...(type === "password" ? passwords : draft).bind(key)}
                />
              )}
            </Field>
          ),
        )}
      </div>
    </ConfirmDialog>
  );
}

/** A dialog that was open when the user left the page returns with its input, except passwords. */
export function FormDialog(props: Props): VNode {
  const { title, inputs, initial } = props;
  const name = JSON.stringify([title, inputs.map(({ key }) => key)]);
  const [form, change] = useRemembered<{ first: Values; values: Values } | null>(name, null);
  const first = Object.fromEntries(
    inputs.map(({ key, choices }) => [key, initial?.[key] || (choices?.[0] ?? "")]),
  );
  return (
    <>
      <button type="button" onClick={() => change(() => ({ first, values: first }))}>
        {props.verb}
      </button>
      {form && (
        <Dialog
          {...props}
          first={form.first}
          draft={fieldsOf([
            form.values,
            (edit) => change((old) => old && { ...old, values: edit(old.values) }),
          ])}
          onClose={() => change(() => null)}
        />
      )}
    </>
  );
}
