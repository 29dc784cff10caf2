// A button that opens a small form in a dialog.
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { useFields } from "../api/hooks";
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

function Dialog({ title, inputs, initial, save, onClose }: Props & { onClose: () => void }) {
  const { values, bind } = useFields<Values>(
    Object.fromEntries(
      inputs.map(({ key, choices }) => [key, initial?.[key] || (choices?.[0] ?? "")]),
    ),
  );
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
              <select {...bind(key)}>
                {choices.map((word) => (
                  <option key={word}>{word}</option>
                ))}
              </select>
            ) : (
              <input
                type={type as "text"}
                autocomplete={type === "password" ? "new-password" : "off"}
                {...bind(key)}
              />
            )}
          </Field>
        ))}
      </div>
    </ConfirmDialog>
  );
}

export function FormDialog(props: Props): VNode {
  const [isOpen, setOpen] = useState(false);
  return (
    <>
      <button type="button" onClick={() => setOpen(true)}>
        {props.verb}
      </button>
      {isOpen && <Dialog {...props} onClose={() => setOpen(false)} />}
    </>
  );
}
