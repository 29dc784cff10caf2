// A map of vehicles. Leaflet moves it and shows the tiles; Painter draws everything else.
import { control, latLngBounds, map as createMap } from "leaflet";
import type { Map as Leaflet, Point } from "leaflet";
import type { VNode } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import type { LonLat, Vehicle } from "../api/types";
import { navigate } from "../router";
import { useStore } from "../store";
import { theme } from "../theme";
import { count, number } from "../ui/format";
import { Icon } from "../ui/icons";
import { loadName } from "../ui/names";
import { Painter } from "./painter";
import { Stack } from "./Stack";
import { stateOf, STATES } from "./states";
import { Streets } from "./Streets";
import { useZones } from "./useZones";
import "./map.css";

interface Props {
  vehicles: Vehicle[];
  track?: LonLat[];
  /** The places to fit into the view, if not the vehicles. */
  focus?: LonLat[];
  /** The view is fitted at first, and again when this changes. */
  subject?: string;
  /** Keeps the first vehicle in view, unless the user has moved the view away from it. */
  follows?: boolean;
  /** The zones are loaded again when this changes. */
  zoneRevision?: string;
  draft?: LonLat[];
  /** While it is set, a click adds a corner and opens no vehicle. */
  onCorner?: (corner: LonLat) => void;
  /** Called instead of `onCorner` for a click near the first corner of `draft`. */
  onFirstCorner?: () => void;
}

const ZOOM_MAX = 19;
const CORNER_REACH_PX = 14;
/** The view centers on a followed vehicle that comes so near to its edge. */
const EDGE_PX = 40;

function isInView(map: Leaflet, { lat, lon }: Vehicle, margin = 0): boolean {
  const { x, y } = map.latLngToContainerPoint([lat, lon]);
  const size = map.getSize();
  return Math.min(x, y, size.x - x, size.y - y) >= margin;
}

function centerOn(map: Leaflet, { lat, lon }: Vehicle): void {
  map.panTo([lat, lon], { animate: false });
}

function isNear(map: Leaflet, point: Point, [lon, lat]: LonLat): boolean {
  return map.latLngToContainerPoint([lat, lon]).distanceTo(point) <= CORNER_REACH_PX;
}

function fit(map: Leaflet, vehicles: Vehicle[], focus?: LonLat[], maxZoom = 16): void {
  const places = focus?.length ? focus : vehicles.map(({ lon, lat }): LonLat => [lon, lat]);
  if (places.length === 0) return;
  const bounds = latLngBounds(places.map(([lon, lat]) => [lat, lon]));
  // A fleet stays clear of the small map of the region, if there is space for that.
  const right = vehicles.length > 1 && map.getSize().x >= 500 ? 144 : 56;
  map.fitBounds(bounds, {
    paddingTopLeft: [56, 48],
    paddingBottomRight: [right, 48],
    maxZoom,
    animate: false,
  });
}

/** The tooltip of a vehicle or a cluster. */
async function describe(vehicles: Vehicle[]): Promise<string> {
  const [first, second] = vehicles;
  if (!first) return "";
  if (second) {
    const alerted = vehicles.filter((each) => each.alerts?.length).length;
    return (
      count(vehicles.length, "device") + (alerted ? `, ${number(alerted)} with an open alert` : "")
    );
  }
  const details = [STATES[stateOf(first)].label, ...(first.alerts ?? [])];
  return `${await loadName(first.id)}: ${details.join(", ")}`;
}

export function VehicleMap(props: Props): VNode {
  const { vehicles, track, focus, draft, subject = "", follows = false } = props;
  const latest = useRef(props);
  latest.current = props;
  const box = useRef<HTMLDivElement>(null);
  const canvas = useRef<HTMLCanvasElement>(null);
  const followed = useRef<Vehicle | undefined>(undefined);
  const fitted = useRef<string | null>(null);
  const [view, setView] = useState<{ map: Leaflet; painter: Painter }>();
  const [stack, setStack] = useState<Vehicle[]>();
  const shownTheme = useStore(theme);
  const { features: zones, truncated } = useZones(view?.map, props.zoneRevision) ?? {};

  useEffect(() => {
    const element = box.current;
    if (!element || !canvas.current) return;
    const map = createMap(element, {
      zoomControl: false,
      attributionControl: false,
      zoomAnimation: false,
      zoomSnap: 0.25,
      minZoom: 1,
      maxZoom: ZOOM_MAX,
    }).setView([25, 10], 1.5);
    control.scale({ imperial: false }).addTo(map);
    const painter = new Painter(map, canvas.current);
    map.on("move zoom resize", () => painter.draw());
    map.on("movestart", () => setStack(undefined));
    let hovered: Vehicle[] = [];
    map.on("mousemove", ({ containerPoint }) => {
      const found = painter.find(containerPoint);
      element.style.cursor = latest.current.onCorner
        ? "crosshair"
        : found.length > 0
          ? "pointer"
          : "";
      if (found === hovered) return;
      hovered = found;
      void describe(found).then((text) => {
        if (found === hovered) element.title = text;
      });
    });
    map.on("click", ({ containerPoint, latlng, originalEvent }) => {
      const { onCorner, onFirstCorner, draft: [start] = [] } = latest.current;
      if (onCorner) {
        if (originalEvent.detail > 1) return; // A double click adds one corner.
        if (start && isNear(map, containerPoint, start)) return onFirstCorner?.();
        const { lat, lng } = latlng.wrap();
        return onCorner([Number(lng.toFixed(6)), Number(lat.toFixed(6))]);
      }
      const found = painter.find(containerPoint);
      const [first, second] = found;
      setStack(undefined);
      if (!first) return;
      if (!second) return navigate("fleet", first.id);
      const zoom = map.getZoom();
      fit(map, found, undefined, ZOOM_MAX);
      if (map.getZoom() > zoom && map.getZoom() < ZOOM_MAX) return;
      if (painter.find(map.latLngToContainerPoint([first.lat, first.lon])).length > 1)
        setStack(found);
    });
    const observer = new ResizeObserver(() => map.invalidateSize());
    observer.observe(element);
    setView({ map, painter });
    return () => {
      observer.disconnect();
      map.remove();
    };
  }, []);

  useEffect(() => {
    const [first] = vehicles;
    if (!view) return;
    const before = followed.current;
    followed.current = first;
    const wasInView = before && isInView(view.map, before);
    if ((first || focus?.length) && fitted.current !== subject) {
      fitted.current = subject;
      fit(view.map, vehicles, focus);
    } else if (first && follows && wasInView && first.at !== before.at) {
      if (!isInView(view.map, first, EDGE_PX)) centerOn(view.map, first);
    }
    view.painter.show(vehicles, { zones, track, draft });
  }, [view, vehicles, subject, follows, focus, zones, track, draft, shownTheme]);

  // The button and the key zoom in on the center, which would push a followed vehicle out of view.
  const prepareZoom = () => {
    const [first] = vehicles;
    if (view && first && follows && isInView(view.map, first)) centerOn(view.map, first);
  };
  const zoomIn = () => {
    prepareZoom();
    view?.map.zoomIn();
  };

  const contents = [
    count(vehicles.length, "device"),
    zones?.length && count(zones.length, "zone"),
    track && `a track of ${count(track.length, "point")}`,
  ];

  return (
    <div class="map">
      <div
        ref={box}
        role="application"
        onKeyDown={({ key }) => ["+", "="].includes(key) && prepareZoom()}
        aria-label={`Map of ${contents.filter(Boolean).join(", ")}`}
      />
      <canvas ref={canvas} />
      <div class="map-tools" data-repeats>
        <button type="button" aria-label="Zoom in" onClick={zoomIn}>
          <Icon name="plus" />
        </button>
        <button type="button" aria-label="Zoom out" onClick={() => view?.map.zoomOut()}>
          <Icon name="minus" />
        </button>
        <button
          type="button"
          aria-label="Show all"
          onClick={() => view && fit(view.map, vehicles, focus)}
        >
          <Icon name="fit" />
        </button>
      </div>
      {truncated && <small class="map-notice">Zoom in to see all zones.</small>}
      {stack && <Stack vehicles={stack} onClose={() => setStack(undefined)} />}
      {view && <Streets {...view} />}
    </div>
  );
}
