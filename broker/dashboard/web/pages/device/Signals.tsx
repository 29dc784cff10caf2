// Charts of a device's numeric fields: its history, continued with its state.
import type { ComponentProps, VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import type { DeviceState, Json } from "../../api/types";
import { useParameter } from "../../router";
import { useStore } from "../../store";
import { Chart } from "../../ui/Chart";
import { leaves } from "../../ui/format";
import { Card, Note, Warnings } from "../../ui/parts";
import { findOutliers } from "./outliers";
import { HISTORY_POINTS, timesOf, useRanged, type Cursor, type Range } from "./range";
import { useRecordedSignals, type SignalHistory } from "./recordedSignals";
import { NOT_A_SIGNAL } from "./signalNames";

const WINDOW_MS = 600_000;
const SHOWN_MAX = 16;
const SHOWN_AT_FIRST = 6;
const FIELDS_MAX = 100;

type Point = [at: number, value: number];
type Points = Map<string, Point[]>;

function numbersOf(value: Json): [string, number][] {
  return leaves(value).filter((leaf): leaf is [string, number] => typeof leaf[1] === "number");
}

function withState(points: Points, state: DeviceState): Points {
  const times = new Map(numbersOf(state.metadata.reported));
  return new Map(
    numbersOf(state.reported).map(([name, value]) => {
      const at = times.get(name) ?? 0;
      const kept = (points.get(name) ?? []).filter(([old]) => old < at && old > at - WINDOW_MS);
      return [name, [...kept, [at, value]]];
    }),
  );
}

/** A move of the cursor renders only this part, so the chart keeps its data and is not redrawn. */
function FollowingChart(props: Omit<ComponentProps<typeof Chart>, "cursor"> & { cursor: Cursor }) {
  return <Chart {...props} cursor={useStore(props.cursor)} />;
}

function Signal(props: {
  name: string;
  past?: [number, Json][];
  live: Point[];
  range: Range;
  cursor: Cursor;
  isLoaded: boolean;
  isThinned?: boolean;
}) {
  const { name, live } = props;
  const { from, to = Infinity } = timesOf(props.range);
  const past = (props.past ?? []).filter((point): point is Point => typeof point[1] === "number");
  const pastEnd = past.at(-1)?.[0] ?? from;
  const points = [...past, ...live.filter(([at]) => at > pastEnd && at <= to)];
  if (points.length === 0) {
    return (
      <figure class="chart muted" aria-label={name}>
        <span class="name">{name}</span>
        <small>{props.isLoaded ? "No values in this range." : "Unknown."}</small>
      </figure>
    );
  }
  const values = points.map(([, value]) => value);
  return (
    <FollowingChart
      cursor={props.cursor}
      title={name}
      times={points.map(([at]) => at)}
      series={[{ label: name, values }]}
      outliers={props.isThinned ? undefined : findOutliers(values)}
    />
  );
}

export function Signals({
  id,
  state,
  range,
  cursor,
}: {
  id: string;
  state: DeviceState;
  range: Range;
  cursor: Cursor;
}): VNode | null {
  const [live, setLive] = useState<Points>(new Map());
  useEffect(() => setLive((points) => withState(points, state)), [state]);
  const recorded = useRecordedSignals(id, range).map(([name]) => name);
  const isSpeed = (name: string) => Number(/speed$/i.test(name));
  const names = [...new Set([...live.keys(), ...recorded])]
    .filter((name) => !NOT_A_SIGNAL.test(name))
    .sort((a, b) => isSpeed(b) - isSpeed(a))
    .slice(0, FIELDS_MAX);
  const usual = names.slice(0, SHOWN_AT_FIRST);
  const [chosen, setChosen] = useParameter("charts", usual.map(encodeURIComponent).join());
  const shown = names.filter((name) => chosen.split(",").includes(encodeURIComponent(name)));
  // A comma separates the names in the request.
  const signals = shown.filter((name) => !name.includes(",")).join();
  const history = useRanged<SignalHistory>(signals ? id : null, "history", range, {
    signals,
    points: HISTORY_POINTS,
  });
  const past = new Map(Object.entries(history.data?.signals ?? {}));
  if (names.length === 0) return null;
  const toggle = (name: string) => {
    const next = shown.includes(name) ? shown.filter((each) => each !== name) : [...shown, name];
    setChosen(next.map(encodeURIComponent).join());
  };
  return (
    <Card
      title="Signals"
      tools={
        <small>
          {history.data?.thinned ? "Thinned, with the peaks kept." : "Red dots mark outliers."}
        </small>
      }
    >
      <div class="stack">
        {names.length > 1 && (
          <div class="row" role="group" aria-label="Charted fields">
            {names.map((name) => (
              <button
                key={name}
                type="button"
                class="chip"
                aria-pressed={shown.includes(name)}
                disabled={shown.length >= SHOWN_MAX && !shown.includes(name)}
                onClick={() => toggle(name)}
              >
                <span class="name">{name}</span>
              </button>
            ))}
          </div>
        )}
        {history.error && <small>The history could not be read: {history.error.message}</small>}
        {history.data?.truncated && (
          <Note tone="warn">The charts are incomplete. Choose a shorter range.</Note>
        )}
        <Warnings texts={history.data?.warnings} />
        <div class="charts">
          {shown.map((name) => (
            <Signal
              key={name}
              name={name}
              past={past.get(name)}
              range={range}
              cursor={cursor}
              isLoaded={history.data !== undefined && !history.error}
              isThinned={history.data?.thinned}
              live={live.get(name) ?? []}
            />
          ))}
        </div>
      </div>
    </Card>
  );
}
