// Sets the tags of many devices from a CSV file, after a dry run.
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { call, callQuietly, path } from "../api/client";
import { useAction } from "../api/hooks";
import type { Schema } from "../api/types";
import { count, number } from "../ui/format";
import { ConfirmDialog, Field } from "../ui/forms";
import { Failure, Note } from "../ui/parts";
import "./TagImport.css";

const FILE_MIB_MAX = 8;

type Outcome = Schema<"TagsImported">;

/** `all` is the number of the names, of which the broker lists only the first. */
function Names({ names, all }: { names: string[]; all: number }) {
  return (
    <ul class="import-names" tabIndex={0}>
      {names.map((name) => (
        <li key={name}>{name}</li>
      ))}
      {all > names.length && <li>and {number(all - names.length)} more</li>}
    </ul>
  );
}

function Preview({ plan }: { plan: Outcome }) {
  const { devices, changed, keys, removed, removals = [], unknown, unknown_ids } = plan;
  return (
    <>
      <Note tone={removed === 0 && unknown === 0 ? "good" : "plain"}>
        This changes {number(changed)} of {count(devices, "device")}. Tags:{" "}
        <code>{keys.join(", ")}</code>.
      </Note>
      {removed === undefined && (
        <Note tone="warn">A node runs an older release, so removals cannot be shown.</Note>
      )}
      {removed !== undefined && removed > 0 && (
        <Note tone="warn">
          Removes {count(removed, "tag")}:
          <Names names={removals.map(({ key, device }) => `${key} of ${device}`)} all={removed} />
        </Note>
      )}
      {unknown > 0 && (
        <Note tone="warn">
          The broker has never seen {count(unknown, "device")} of the file. A mistyped id becomes a
          new device.
          {unknown_ids && <Names names={unknown_ids} all={unknown} />}
        </Note>
      )}
    </>
  );
}

function ImportDialog({ onClose }: { onClose: () => void }) {
  const [plan, setPlan] = useState<Outcome & { content: Blob }>();
  const { run, busy, error } = useAction();
  const review = async (file?: File) => {
    setPlan(undefined);
    if (!file) return;
    if (file.size > FILE_MIB_MAX * 2 ** 20)
      throw new Error(`The file is larger than ${FILE_MIB_MAX} MiB.`);
    // The bytes go unchanged, because the broker detects their encoding.
    const content = new Blob([await file.arrayBuffer()], { type: "text/csv" });
    setPlan({
      ...(await callQuietly<Outcome>("POST", path("tags", { dry_run: true }), content)),
      content,
    });
  };
  return (
    <ConfirmDialog
      title="Import tags"
      verb="Import"
      isIncomplete={!plan}
      work={() => call("POST", path("tags"), plan?.content)}
      onClose={onClose}
    >
      <div class="stack">
        <p>
          The column <code>device</code> has the ids, and each other column is a tag. An empty cell
          removes its tag. In a file from Export CSV, edit the columns such as{" "}
          <code>tag.depot</code>; its status, position and signals are ignored.
        </p>
        <pre>{"device,depot,model\ncar-0001,north,van"}</pre>
        <Field label="CSV file">
          <input
            type="file"
            disabled={busy}
            onClick={({ currentTarget }) => (currentTarget.value = "")}
            onChange={({ currentTarget }) => run(() => review(currentTarget.files?.[0]))}
          />
        </Field>
        <Failure error={error} />
        {plan && <Preview plan={plan} />}
      </div>
    </ConfirmDialog>
  );
}

export function TagImport(): VNode {
  const [isOpen, setOpen] = useState(false);
  return (
    <>
      <button type="button" onClick={() => setOpen(true)}>
        Import tags
      </button>
      {isOpen && <ImportDialog onClose={() => setOpen(false)} />}
    </>
  );
}
