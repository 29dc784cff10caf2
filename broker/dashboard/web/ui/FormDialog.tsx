// A button that opens a small form in a dialog.
import type { VNode } from "preact";
import { fieldsOf, useFields, type Fields } from "../api/hooks";
import { useRemembered } from "../drafts";
import { ConfirmDialog, Field } from "./forms";

export type Values = Record<string, string>;

export interface Input {
  /** The field of the API. */
  key: string;
  label: string;
  hint?: string;
  /** The first is the default. */
  choices?: string[];
  type?: "password" | "number" | "datetime-local";
  isRequired?: boolean;
}

interface Props {
  title: string;
  verb: string;
  inputs: Input[];
  initial?: Values;
  /** Gets every input, also the empty ones. */
  save: (values: Values) => Promise<unknown>;
}

function Dialog(props: Props & { draft: Fields<Values>; onClose: () => void }) {
  const { title, inputs, save, draft, onClose } = props;
  const passwords = useFields<Values>({});
  const values = { ...draft.values, ...passwords.values };
  const isIncomplete = inputs.some(({ key, isRequired }) => isRequired && !values[key]);
  const valueOf = ({ key, type }: Input): [string, string] => {
    const text = values[key] ?? "";
    return [key, type === "password" ? text : text.trim()];
  };
  return (
    <ConfirmDialog
      title={title}
      verb="Save"
      isIncomplete={isIncomplete}
      work={() => save(Object.fromEntries(inputs.map(valueOf)))}
      onClose={onClose}
    >
      <div class="stack">
        {inputs.map(({ key, label, hint, choices, type = "text" }) => (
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
                autocomplete={type === "password" ? "new-password" : "off"}
                {...(type === "password" ? passwords : draft).bind(key)}
              />
            )}
          </Field>
        ))}
      </div>
    </ConfirmDialog>
  );
}

/** A dialog that was open when the user left the page returns with its input, except passwords. */
export function FormDialog(props: Props): VNode {
  const { title, inputs, initial } = props;
  const name = JSON.stringify([title, inputs.map(({ key }) => key)]);
  const [values, change] = useRemembered<Values | null>(name, null);
  const first = inputs.map(({ key, choices }) => [key, initial?.[key] || (choices?.[0] ?? "")]);
  return (
    <>
      <button type="button" onClick={() => change(() => Object.fromEntries(first) as Values)}>
        {props.verb}
      </button>
      {values && (
        <Dialog
          {...props}
          draft={fieldsOf([values, (edit) => change((old) => old && edit(old))])}
          onClose={() => change(() => null)}
        />
      )}
    </>
  );
}
