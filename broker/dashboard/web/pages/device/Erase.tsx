// Erases a device, or its records of a time range, after its id has been typed.
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { call, path } from "../../api/client";
import { useFields } from "../../api/hooks";
import type { Schema } from "../../api/types";
import { number, words } from "../../ui/format";
import { Check, Choice, ConfirmDialog, Field } from "../../ui/forms";
import { Message } from "../../ui/Message";
import { Note } from "../../ui/parts";
import { parseTimes } from "./range";

const SCOPES: [string, string][] = [
  ["all", "The whole device"],
  ["range", "A time range"],
];

export type Erasure = Schema<"DeviceErased">;

export function ErasureResult({ known, erased, left }: Erasure): VNode {
  const counts = Object.entries(erased)
    .filter(([, count]) => count > 0)
    .map(([kind, count]) => `${words(kind)} ${number(count)}`);
  return (
    <Note tone={known ? "warn" : "bad"}>
      <div>
        <p>
          {known
            ? `Erased: ${counts.join(", ") || "no counted items"}.`
            : "This device was not known. Check its id."}
        </p>
        {left.map(({ kind, count, names, reason }) => (
          <p key={kind}>
            <strong>Not erased: {words(kind)}</strong>
            {count !== null && ` ${number(count)} (${names.join(", ")})`}. <Message text={reason} />
          </p>
        ))}
      </div>
    </Note>
  );
}

export function EraseDialog(props: {
  id: string;
  onErased: (erasure: Erasure) => void;
  onClose: () => void;
}): VNode {
  const { id, onErased, onClose } = props;
  const { values, set, bind } = useFields({ scope: "", from: "", to: "", typed: "" });
  const isWhole = values.scope === "all";
  const [anyKey, setAnyKey] = useState(false);
  const erase = async () => {
    const query = { ...(isWhole ? { all: true } : parseTimes(values)), any_key: anyKey };
    onErased(await call<Erasure>("DELETE", path(["devices", id], query)));
  };
  return (
    <ConfirmDialog
      title="Erase this device's data?"
      verb="Erase"
      isDestructive
      isIncomplete={!values.scope || values.typed !== id}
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
        {values.scope ? (
          <p>
            This erases the{" "}
            {isWhole
              ? "session, state, tags, commands, alerts, trips and records"
              : "records, reported values, trips and ended commands"}{" "}
            of <code>{id}</code>
            {!isWhole && " between two local times"}. <strong>It cannot be undone.</strong> Sinks
            and backups keep their copies.
          </p>
        ) : (
          <p>
            Choose what to erase of <code>{id}</code>.
          </p>
        )}
        {values.scope === "range" && (
          <>
            <Field label="From">
              <input type="datetime-local" step={1} {...bind("from")} />
            </Field>
            <Field label="To">
              <input type="datetime-local" step={1} {...bind("to")} />
            </Field>
          </>
        )}
        <Check
          label="Also what it has sent under other keys, even for other devices (any_key)"
          on={anyKey}
          set={setAnyKey}
        />
        <Field label="Device id" hint="Type it to confirm.">
          <input autocomplete="off" spellcheck={false} {...bind("typed")} />
        </Field>
      </div>
    </ConfirmDialog>
  );
}
