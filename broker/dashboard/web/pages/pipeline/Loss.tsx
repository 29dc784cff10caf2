import type { VNode } from "preact";
import type { Schema, Sink } from "../../api/types";
import { Note, useCount } from "../../ui/parts";

/** Reports the records that a sink or source has lost, if there are any. */
export function Loss({ of }: { of: Sink | Schema<"Source"> }): VNode | null {
  const count = useCount();
  const [role, lost, cause] =
    "lost" in of
      ? ["Sink", of.lost, "Retention deleted them before delivery."]
      : ["Source", of.lost_records, "Kafka deleted them before they were read."];
  if (!lost) return null;
  return (
    <Note tone="bad">
      {role} {of.name} has lost {count(lost, "record")}. {cause}
    </Note>
  );
}
