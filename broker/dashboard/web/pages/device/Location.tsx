// A device's position, and its track in a time range, which can be replayed.
import type { VNode } from "preact";
import { useCallback, useMemo } from "preact/hooks";
import { getText, path } from "../../api/client";
import { useAction } from "../../api/hooks";
import type { Device, DeviceState, LonLat, Narrowed, Position, Schema } from "../../api/types";
import { VehicleMap } from "../../map/VehicleMap";
import { useStore } from "../../store";
import { download } from "../../ui/download";
import { leaves, number, reading } from "../../ui/format";
import { Card, Empty, Failure, Note, Time, Warnings } from "../../ui/parts";
import { HISTORY_POINTS, timesOf, useRanged, type Cursor, type Range } from "./range";
import { useRecordedSignals, type SignalHistory } from "./recordedSignals";
import { Replay } from "./Replay";
import { speedName } from "./signalNames";

const DOWNLOAD_POINTS = 10_000;
const TRUNCATED = "The track is incomplete. Choose a shorter range.";
const FORMATS = { GeoJSON: "application/geo+json", GPX: "application/gpx+xml", CSV: "text/csv" };

type Track = Narrowed<Schema<"Track">, { geometry: { coordinates: LonLat[] } }>;

function Downloads({ id, range }: { id: string; range: Range }) {
  const { run, busy, error } = useAction();
  const save = async (format: string, type: string) => {
    const url = path(["devices", id, "track"], {
      ...timesOf(range),
      format,
      points: DOWNLOAD_POINTS,
      segments: true,
      flags: true,
    });
    const text = await getText(url, type);
    // The broker itself refuses an incomplete track in the other formats.
    if (format === "geojson" && (JSON.parse(text) as Track).properties.truncated)
      throw new Error(TRUNCATED);
    download(`${id}.${format}`, type, text);
  };
  return (
    <>
      <Failure error={error} />
      <small class="row pager">
        Download up to {number(DOWNLOAD_POINTS)} points as
        {Object.entries(FORMATS).map(([label, type]) => (
          <button
            key={label}
            type="button"
            disabled={busy}
            onClick={() => run(() => save(label.toLowerCase(), type))}
          >
            {label}
          </button>
        ))}
      </small>
    </>
  );
}

/** Keeps the last point of each time, because a replay could not step between equal times. */
function positionsOf(track?: Track): Position[] {
  const times = track?.properties.times ?? [];
  return (track?.geometry.coordinates ?? [])
    .map(([lon, lat], point) => ({ lon, lat, at: times[point] ?? 0 }))
    .filter(({ at }, point) => at !== times[point + 1]);
}

/** Describes the last speed up to the time `at`, as its chart does. Loads nothing without a time. */
function useSpeed(id: string, state: DeviceState, range: Range, at?: number): string | undefined {
  const reported = speedName(leaves(state.reported));
  const recorded = useRecordedSignals(!reported && at !== undefined ? id : null, range);
  const name = reported ?? speedName(recorded);
  const { data } = useRanged<SignalHistory>(
    name && at !== undefined ? id : null,
    "history",
    range,
    { signals: name ?? "", points: HISTORY_POINTS },
  );
  if (!name || at === undefined) return undefined;
  const [, speed] = data?.signals[name]?.findLast(([time]) => time <= at) ?? [];
  return `${name} ${reading(speed ?? "unknown")}`;
}

export function Location(props: {
  device: Pick<Device, "id" | "connected" | "position">;
  state: DeviceState;
  range: Range;
  cursor: Cursor;
}): VNode {
  const { device, state, range, cursor } = props;
  const { id, connected } = device;
  const { data, error } = useRanged<Track>(id, "track", range, { points: 2000 });
  const track = data?.geometry.coordinates.length ? data.geometry.coordinates : undefined;
  const isLive = timesOf(range).to === undefined;
  const positions = useMemo(() => positionsOf(data), [data]);
  const time = useStore(cursor);
  const point =
    time === null
      ? null
      : Math.max(
          0,
          positions.findLastIndex(({ at }) => at <= time),
        );
  const moveTo = useCallback(
    (next: number | null) => cursor.set(next === null ? null : (positions[next]?.at ?? null)),
    [cursor, positions],
  );
  const replayed = point === null ? undefined : positions[point];
  const speed = useSpeed(id, state, range, replayed?.at);
  const trackEnd = isLive ? undefined : positions.at(-1);
  const position = replayed ?? trackEnd ?? device.position;
  const vehicles = useMemo(
    () => (position ? [{ id, connected, ...position }] : []),
    [id, connected, position],
  );
  const coordinates = position && (
    <small>
      <a
        href={`https://www.openstreetmap.org/?mlat=${position.lat}&mlon=${position.lon}&zoom=17`}
        title="Open in OpenStreetMap"
        target="_blank"
        rel="noreferrer"
      >
        {position.lat.toFixed(5)}, {position.lon.toFixed(5)} ↗
      </a>{" "}
      ·{" "}
      {replayed ? (
        "replay"
      ) : trackEnd ? (
        "end of the track"
      ) : (
        <>
          {!isLive && "present position, "}
          <Time at={position.at} />
        </>
      )}
    </small>
  );
  return (
    <Card title="Position" tools={coordinates} flush>
      {position || track ? (
        <VehicleMap
          vehicles={vehicles}
          track={track}
          focus={track}
          subject={track && range}
          follows={isLive || Boolean(replayed)}
        />
      ) : (
        <Empty title="No position">
          The device has not reported <code>lat</code> and <code>lon</code>.
        </Empty>
      )}
      {(positions.length > 1 || point !== null) && (
        <Replay
          times={positions.map(({ at }) => at)}
          point={point}
          detail={speed}
          moveTo={moveTo}
        />
      )}
      {data?.properties.truncated && <Note tone="warn">{TRUNCATED}</Note>}
      <Warnings texts={data?.warnings} />
      {track && <Downloads id={id} range={range} />}
      {position && (error || (data && !track)) && (
        <p class="pager detail">
          {error
            ? `The track could not be read: ${error.message}`
            : "No track is stored for this range."}
        </p>
      )}
    </Card>
  );
}
