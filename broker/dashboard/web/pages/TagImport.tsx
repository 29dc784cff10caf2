// Sets the tags of many devices from a CSV file, after a dry run.
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { call, path } from "../api/client";
import { useAction } from "../api/hooks";
import { count, number } from "../ui/format";
import { ConfirmDialog, Field } from "../ui/forms";
import { Failure, Note } from "../ui/parts";

const FILE_MIB_MAX = 8;

interface Outcome {
  devices: number;
  changed: number;
  unknown: number;
  keys: string[];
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
      ...(await call<Outcome>("POST", path("tags", { dry_run: true }), content)),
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
          removes its tag.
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
        {plan && (
          <Note tone={plan.unknown ? "warn" : "good"}>
            This changes {number(plan.changed)} of {count(plan.devices, "device")}. Tags:{" "}
            <code>{plan.keys.join(", ")}</code>.
            {plan.unknown > 0 &&
              ` The broker has never seen ${count(plan.unknown, "device")} of the file.`}
          </Note>
        )}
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
