// The load of one node.
import type { ComponentChildren, VNode } from "preact";
import type { Usage } from "../api/types";
import { bytes, number } from "../ui/format";
import { Progress, useIsUncertain } from "../ui/parts";
import "./NodeUsage.css";

function syncTime(microseconds: number): string {
  if (microseconds === 0) return "no writes";
  return microseconds < 1000 ? `${microseconds} µs` : `${number(microseconds / 1000)} ms`;
}

function diskOf({ disk_percent }: Usage) {
  const label = `${disk_percent} % of the disk is used`;
  return (
    <>
      {disk_percent} %<Progress label={label} total={100} parts={[["plain", disk_percent]]} />
    </>
  );
}

const FIGURES: [string, (usage: Usage) => ComponentChildren][] = [
  ["Disk", diskOf],
  ["Memory", (usage) => bytes(usage.memory_bytes)],
  ["CPU", (usage) => `${number(usage.cpu_percent)} %`],
  ["Connections", (usage) => number(usage.connections)],
  ["Sync time", (usage) => syncTime(usage.sync_us_p99)],
];

/** Every figure is unknown without `usage`, and while the page cannot refresh it. */
export function NodeUsage({ usage }: { usage?: Usage }): VNode {
  const current = useIsUncertain() ? undefined : usage;
  return (
    <dl class="usage">
      {FIGURES.map(([name, show]) => (
        <div key={name}>
          <dt>{name}</dt>
          <dd class={current ? undefined : "muted"}>{current ? show(current) : "unknown"}</dd>
        </div>
      ))}
    </dl>
  );
}

export function UsageLegend(): VNode {
  return (
    <small>
      A CPU load of 100 % is one core. Sync time is the 99th percentile of the last four seconds.
    </small>
  );
}
