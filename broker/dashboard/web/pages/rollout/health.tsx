// The health of a rollout's devices: its names, colors and sums.
import type { VNode } from "preact";
import type { Health, Stage } from "../../api/types";
import { words } from "../../ui/format";
import { Badge, Progress, useCount, type Tone } from "../../ui/parts";

/** In the order of a progress bar. */
export const HEALTH_TONES: Record<Health, Tone> = {
  healthy: "good",
  unhealthy: "bad",
  failed: "bad",
  silent: "bad",
  unconfirmed: "busy",
  in_progress: "busy",
  skipped: "warn",
  offline: "plain",
  pending: "plain",
};
export const HEALTHS = Object.keys(HEALTH_TONES) as Health[];
/** These count towards an automatic pause. */
export const BAD_HEALTHS = withTone("bad");

function withTone(tone: Tone): Health[] {
  return HEALTHS.filter((health) => HEALTH_TONES[health] === tone);
}

export function sumOf(stages: Stage[], fields: (Health | "devices")[]): number {
  return stages.flatMap((stage) => fields.map((field) => stage[field])).reduce((a, b) => a + b, 0);
}

export function HealthBadge({ health }: { health: string }): VNode {
  return <Badge state={health} tone={HEALTH_TONES[health as Health]} />;
}

export function HealthProgress({ stages }: { stages: Stage[] }): VNode {
  const count = useCount();
  const label = HEALTHS.filter((health) => sumOf(stages, [health]) > 0)
    .map((health) => `${count(sumOf(stages, [health]))} ${words(health)}`)
    .join(", ");
  const tones: Tone[] = ["good", "bad", "busy", "warn"];
  return (
    <Progress
      label={label || "unknown"}
      total={sumOf(stages, ["devices"])}
      parts={tones.map((tone) => [tone, sumOf(stages, withTone(tone))])}
    />
  );
}
