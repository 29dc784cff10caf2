// Charts of a device's numeric fields: the last minutes from its stream, then its state.
import type { VNode } from "preact";
import { useEffect, useMemo, useState } from "preact/hooks";
import { get, path } from "../../api/client";
import { usePoll } from "../../api/hooks";
import { may } from "../../api/session";
import type { DeviceState, Json, RecordPage, Rule } from "../../api/types";
import { useParameter } from "../../router";
import { Chart } from "../../ui/Chart";
import { leaves } from "../../ui/format";
import { Card } from "../../ui/parts";
import { findOutliers } from "./outliers";

const WINDOW_MS = 600_000;
const SHOWN_AT_FIRST = 6;
const FIELDS_MAX = 100;
// These are numbers, but their charts say nothing.
const NOT_A_SIGNAL = /(^|[._])(at|ts|time|timestamp|seq|id|lat|latitude|lon|lng|long|longitude)$/i;

type Point = [at: number, value: number];
type Points = Map<string, Point[]>;

function numbersOf(value: Json): [string, number][] {
  return leaves(value).filter((leaf): leaf is [string, number] => typeof leaf[1] === "number");
}

function parseOrNull(text = ""): Json {
  try {
    return JSON.parse(text) as Json;
  } catch {
    return null;
  }
}

/** Reads the records that have the device as their key, from the streams that rules write to. */
async function loadPast(id: string): Promise<Points> {
  const { rules } = await get<{ rules: Rule[] }>(path("rules"));
  const streams = [...new Set(rules.map(({ to }) => to))].filter((name) => name !== "$state");
  const query = { key: id, from: Date.now() - WINDOW_MS, limit: 2000 };
  const points: Points = new Map();
  for (const stream of streams.slice(0, 8)) {
    const { records } = await get<RecordPage>(path(["streams", stream, "records"], query));
    const known = new Set(points.keys());
    for (const { payload, received_at } of records) {
      for (const [name, value] of numbersOf(parseOrNull(payload))) {
        if (known.has(name)) continue;
        if (!points.has(name)) points.set(name, []);
        points.get(name)?.push([received_at, value]);
      }
    }
  }
  return points;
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

function Signal({ name, past = [], live }: { name: string; past?: Point[]; live: Point[] }) {
  const pastEnd = past.at(-1)?.[0] ?? 0;
  const start = (live.at(-1)?.[0] ?? 0) - WINDOW_MS;
  const points = [...past, ...live.filter(([at]) => at > pastEnd)].filter(([at]) => at > start);
  const values = points.map(([, value]) => value);
  return (
    <Chart
      title={name}
      times={points.map(([at]) => at)}
      series={[{ label: name, values }]}
      outliers={findOutliers(values)}
    />
  );
}

export function Signals({ id, state }: { id: string; state: DeviceState }): VNode | null {
  const past = usePoll(may("readStream") ? id : null, () => loadPast(id), Infinity);
  const [live, setLive] = useState<Points>(new Map());
  useEffect(() => setLive((points) => withState(points, state)), [state]);
  const names = useMemo(() => {
    const signals = [...live.keys()].filter((name) => !NOT_A_SIGNAL.test(name));
    const isSpeed = (name: string) => Number(/speed$/i.test(name));
    return signals.sort((a, b) => isSpeed(b) - isSpeed(a)).slice(0, FIELDS_MAX);
  }, [live]);
  const usual = names.slice(0, SHOWN_AT_FIRST);
  const [chosen, setChosen] = useParameter("charts", usual.map(encodeURIComponent).join());
  if (names.length === 0) return null;
  const shown = names.filter((name) => chosen.split(",").includes(encodeURIComponent(name)));
  const toggle = (name: string) => {
    const next = shown.includes(name) ? shown.filter((each) => each !== name) : [...shown, name];
    setChosen(next.map(encodeURIComponent).join());
  };
  return (
    <Card title="Signals" tools={<small>The last 10 minutes. Red dots mark outliers.</small>}>
      <div class="stack">
        {names.length > 1 && (
          <div class="row" role="group" aria-label="Charted fields">
            {names.map((name) => (
              <button
                key={name}
                type="button"
                class="chip"
                aria-pressed={shown.includes(name)}
                onClick={() => toggle(name)}
              >
                <span class="name">{name}</span>
              </button>
            ))}
          </div>
        )}
        <div class="charts">
          {shown.map((name) => (
            <Signal
              key={name}
              name={name}
              past={past.data?.get(name)}
              live={live.get(name) ?? []}
            />
          ))}
        </div>
      </div>
    </Card>
  );
}
