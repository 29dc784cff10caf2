// The distance that a device has covered in a time range, and whether that figure is final.
import type { VNode } from "preact";
import { get, isOutage } from "../../api/client";
import { asError } from "../../api/hooks";
import type { Schema } from "../../api/types";
import { count, distance, duration, moment } from "../../ui/format";
import { Message } from "../../ui/Message";
import { Card, Facts, Warnings, When } from "../../ui/parts";
import { isOver, timesOf, useRanged, type Range } from "./range";

type Measured = Schema<"Distance">;
type Answer = Measured | { refusal: string };

/** Returns a refusal as data, because usePoll() would repeat a failed request every 2 seconds. */
function readDistance(url: string): Promise<Answer> {
  return get<Measured>(url).catch((thrown: unknown) => {
    if (isOutage(asError(thrown))) throw thrown;
    return { refusal: asError(thrown).message };
  });
}

function describeStatus({ status, to, reported_until }: Measured, range: Range): string {
  if (status === "complete") return "Complete";
  if (status === "cut")
    return "Cut: retention, an erasure or a restore has removed data of this range";
  if (status !== "waiting") return status;
  if (reported_until === null) return "Waiting: no report yet";
  if (reported_until >= to) return "Waiting: the reports leave a part of the way open";
  // A range that ends now is always ahead of the last report.
  const label = timesOf(range).to === undefined ? "So far" : "Waiting";
  return `${label}: reported until ${moment(reported_until)}`;
}

/** Until the device has reported up to the end, the upper bound only reflects the time since. */
function describeBounds(measured: Measured): string {
  const { distance_min_m: min, distance_max_m: max, reported_until, to } = measured;
  if (min === undefined || max === undefined || measured.distance_m === null) return "–";
  if (reported_until !== to) return `At least ${distance(min)}`;
  return `${distance(min)} to ${distance(max)}`;
}

function describeGaps({ gaps }: Measured): string | null {
  if (gaps.length === 0) return null;
  const ms = gaps.reduce((sum, { from, to }) => sum + to - from, 0);
  return `${duration(ms / 1000)}, in ${count(gaps.length, "gap")}`;
}

export function Distance({ id, range }: { id: string; range: Range }): VNode {
  const loaded = useRanged(id, "distance", range, {}, readDistance);
  const measured = loaded.data && "status" in loaded.data ? loaded.data : undefined;
  // A range in the past is not polled.
  const again = measured?.status === "waiting" && isOver(range) && (
    <button type="button" onClick={loaded.reload}>
      Check again
    </button>
  );
  return (
    <Card title="Distance" tools={again} flush>
      <div class="body">
        <When of={loaded}>
          {(answer) =>
            "refusal" in answer ? (
              <p class="muted">
                <Message text={answer.refusal} />
              </p>
            ) : (
              <Facts
                rows={[
                  ["In this range", distance(answer.distance_m, answer.distance_source)],
                  ["Source", answer.distance_source ?? "no odometer or positions"],
                  ["Status", describeStatus(answer, range)],
                  ["Bounds", describeBounds(answer)],
                  ["Without data", describeGaps(answer)],
                ]}
              />
            )
          }
        </When>
      </div>
      <Warnings texts={measured?.warnings} />
    </Card>
  );
}
