// Loads the zones of the map's view.
import type { Map as Leaflet } from "leaflet";
import { useEffect, useRef, useState } from "preact/hooks";
import { get, path } from "../api/client";
import { usePoll, useSettled } from "../api/hooks";
import { may } from "../api/session";
import type { Narrowed, Schema, ZoneShape } from "../api/types";

export const ZONES_MAX = 1000;

export type ZoneShapes = Narrowed<Schema<"ZoneShapes">, { features: ZoneShape[] }>;

function boxOf(map: Leaflet): string {
  const view = map.getBounds().pad(0.2);
  const clamp = (degrees: number, max: number) => Math.max(-max, Math.min(max, degrees)).toFixed(5);
  return [
    clamp(view.getWest(), 180),
    clamp(view.getSouth(), 90),
    clamp(view.getEast(), 180),
    clamp(view.getNorth(), 90),
  ].join();
}

/** The zones of the previous view stay until the new ones arrive. A new `revision` reloads them. */
export function useZones(map: Leaflet | undefined, revision = ""): ZoneShapes | undefined {
  const [box, setBox] = useState("");
  useEffect(() => {
    if (!map) return;
    const update = () => setBox(boxOf(map));
    update();
    map.on("moveend", update);
    return () => void map.off("moveend", update);
  }, [map]);
  const bbox = useSettled(box);
  const url = path("zone-shapes", { bbox, limit: ZONES_MAX });
  const key = bbox && may("listZoneShapes") ? url + revision : null;
  const { data } = usePoll(key, () => get<ZoneShapes>(url), 15_000);
  const last = useRef(data);
  last.current = data ?? last.current;
  return last.current;
}
