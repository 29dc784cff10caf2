// A rollout's stages with their results, and the rules by which a stage passes.
import type { VNode } from "preact";
import type { Rollout, Stage } from "../../api/types";
import { count, exactDuration, moment, words } from "../../ui/format";
import { Card, Count, Facts, Time } from "../../ui/parts";
import { HEALTH_TONES, HealthProgress, HEALTHS } from "./health";
import "./Stages.css";

function StageResults({ stage }: { stage: Stage }) {
  return (
    <>
      <HealthProgress stages={[stage]} />
      <div class="row">
        {HEALTHS.filter((health) => stage[health] > 0).map((health) => (
          <span key={health} class={`badge ${HEALTH_TONES[health]}`}>
            <Count of={stage[health]} /> {words(health)}
          </span>
        ))}
      </div>
    </>
  );
}

export function Stages({ rollout, version }: { rollout: Rollout; version?: string }): VNode {
  const { stages, healthy, soak_s } = rollout;
  const byDefault = `the command succeeds${version ? `, and a reported firmware is ${version}` : ""}`;
  return (
    <Card title="Stages" flush>
      <ol class="stages">
        {stages.map((stage, index) => (
          <li key={index} aria-current={index + 1 === rollout.stage ? "step" : undefined}>
            <div class="row between">
              <span>
                <strong>Stage {index + 1}</strong> · {count(stage.devices, "device")}
              </span>
              <small>
                {stage.opened_at ? (
                  <>
                    opened <Time at={stage.opened_at} />
                  </>
                ) : (
                  "not opened"
                )}
              </small>
            </div>
            {index < rollout.stage && <StageResults stage={stage} />}
          </li>
        ))}
      </ol>
      <div class="body">
        <Facts
          rows={[
            ["Healthy if", healthy ? <code>{healthy}</code> : byDefault],
            ["Must report within", exactDuration(rollout.report_within_s)],
            ["Results needed", `${rollout.enough_percent} %`],
            ["Soak", soak_s ? exactDuration(soak_s) : "none"],
            ["Soaks until", rollout.soak_until && moment(rollout.soak_until)],
            ["Pauses at", `${rollout.pause_percent} % not healthy`],
          ]}
        />
      </div>
    </Card>
  );
}
