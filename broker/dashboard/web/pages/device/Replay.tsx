// A slider over the points of a track, which can also move by itself.
import type { VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import { moment } from "../../ui/format";

const TICK_MS = 150;
// A longer track is played in larger steps, so that it takes at most 30 seconds.
const TICKS_MAX = 200;

/** `point` is an index of `times`, or null outside a replay. `detail` describes that point. */
export function Replay(props: {
  times: number[];
  point: number | null;
  detail?: string;
  moveTo: (point: number | null) => void;
}): VNode {
  const { times, point, detail, moveTo } = props;
  const last = times.length - 1;
  const [isPlaying, setPlaying] = useState(false);
  useEffect(() => {
    if (!isPlaying) return;
    if (point === null || point >= last) return setPlaying(false);
    const next = Math.min(last, point + Math.ceil(last / TICKS_MAX));
    const timer = setTimeout(() => moveTo(next), TICK_MS);
    return () => clearTimeout(timer);
  }, [isPlaying, point, last, moveTo]);
  const play = () => {
    if (!isPlaying && (point ?? last) >= last) moveTo(0);
    setPlaying(!isPlaying);
  };
  const time = moment(times[point ?? last] ?? 0);
  return (
    <div class="pager row replay">
      <button type="button" onClick={play}>
        {isPlaying ? "Pause" : "Play"}
      </button>
      <div>
        <input
          type="range"
          aria-label="Replay the track"
          aria-valuetext={detail ? `${time}, ${detail}` : time}
          max={last}
          value={point ?? last}
          onInput={(event) => {
            setPlaying(false);
            moveTo(event.currentTarget.valueAsNumber);
          }}
        />
        <small>
          {time}
          {detail && <strong class="name">{detail}</strong>}
        </small>
      </div>
      <button
        type="button"
        class="chip"
        title="End the replay, and show the last position"
        aria-pressed={point === null}
        onClick={() => moveTo(null)}
      >
        Latest
      </button>
    </div>
  );
}
