// Erases a device, or its records of a time range, after its id has been typed.
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { call, path } from "../../api/client";
import { useFields } from "../../api/hooks";
import { navigate } from "../../router";
import { Choice, ConfirmDialog, Field } from "../../ui/forms";
import { parseTimes } from "./range";

const SCOPES: [string, string][] = [
  ["all", "The whole device"],
  ["range", "A time range"],
];

interface Props {
  id: string;
  onRangeErased: () => void;
}

function EraseDialog({ id, onRangeErased, onClose }: Props & { onClose: () => void }) {
  const { values, set, bind } = useFields({ scope: "all", from: "", to: "", typed: "" });
  const isWhole = values.scope === "all";
  const erase = async () => {
    await call("DELETE", path(["devices", id], isWhole ? {} : parseTimes(values)));
    if (isWhole) navigate("fleet");
    else onRangeErased();
  };
  return (
    <ConfirmDialog
      title="Erase this device's data?"
      verb="Erase"
      isDestructive
      isIncomplete={values.typed !== id}
      work={erase}
      onClose={onClose}
    >
      <div class="stack">
        <div class="row">
          <Choice
            label="What to erase"
            options={SCOPES}
            value={values.scope}
            set={(scope) => set({ scope })}
          />
        </div>
        <p>
          This erases the{" "}
          {isWhole
            ? "session, state, tags, commands, alerts, trips and records"
            : "records, reported values, trips and ended commands"}{" "}
          of <code>{id}</code>
          {!isWhole && " between two local times"}. <strong>It cannot be undone.</strong> Sinks and
          backups keep their copies.
        </p>
        {!isWhole && (
          <>
            <Field label="From">
              <input type="datetime-local" step={1} {...bind("from")} />
            </Field>
            <Field label="To">
              <input type="datetime-local" step={1} {...bind("to")} />
            </Field>
          </>
        )}
        <Field label="Device id" hint="Type it to confirm.">
          <input autocomplete="off" spellcheck={false} {...bind("typed")} />
        </Field>
      </div>
    </ConfirmDialog>
  );
}

export function Erase(props: Props): VNode {
  const [isOpen, setOpen] = useState(false);
  return (
    <>
      <button type="button" onClick={() => setOpen(true)}>
        Erase
      </button>
      {isOpen && <EraseDialog {...props} onClose={() => setOpen(false)} />}
    </>
  );
}
