import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { call, path } from "../../api/client";
import type { Campaign } from "../../api/types";
import { ConfirmDialog } from "../../ui/forms";
import { Warnings } from "../../ui/parts";

/** Pauses or resumes a rollout. One button does both, so that it keeps the focus. */
export function PauseButton({
  campaign,
  onDone,
}: {
  campaign: Campaign;
  onDone: () => void;
}): VNode {
  const isPaused = campaign.state === "paused";
  const reason = campaign.rollout?.reason;
  // An open dialog keeps its action if the rollout pauses by itself meanwhile.
  const [action, setAction] = useState<"pause" | "resume">();
  const dialog = {
    work: () => call("POST", path(["campaigns", campaign.id, action ?? ""])).then(onDone),
    onClose: () => setAction(undefined),
  };
  return (
    <>
      <button type="button" onClick={() => setAction(isPaused ? "resume" : "pause")}>
        {isPaused ? "Resume" : "Pause"}
      </button>
      {action === "pause" && (
        <ConfirmDialog title="Pause this rollout?" verb="Pause" {...dialog}>
          No further commands are sent, and no further stage opens.{" "}
          {campaign.firmware
            ? "No download or installation begins. An installation that has begun continues."
            : "Commands that a device has acknowledged continue."}
        </ConfirmDialog>
      )}
      {action === "resume" && (
        <ConfirmDialog title="Resume this rollout?" verb="Resume" isDestructive {...dialog}>
          <div class="stack">
            <Warnings texts={isPaused && reason ? [reason] : []} />
            <p>
              The rollout continues, and further stages can open. If the rollout has paused by
              itself, you accept the failed and unhealthy devices so far.
            </p>
          </div>
        </ConfirmDialog>
      )}
    </>
  );
}
