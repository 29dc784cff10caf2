// A map of vehicles. Leaflet moves it and shows the tiles; Painter draws everything else.
import { control, latLngBounds, map as createMap, tileLayer } from "leaflet";
import type { Map as Leaflet } from "leaflet";
import type { VNode } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import type { Vehicle } from "../api/types";
import { navigate } from "../router";
import { useStore } from "../store";
import { theme } from "../theme";
import { count } from "../ui/format";
import { Icon } from "../ui/icons";
import { Painter } from "./painter";

function setting(name: string): string {
  return document.querySelector<HTMLMetaElement>(`meta[name="${name}"]`)?.content ?? "";
}

function fit(map: Leaflet, vehicles: Vehicle[]): void {
  if (vehicles.length === 0) return;
  const bounds = latLngBounds(vehicles.map(({ lat, lon }) => [lat, lon]));
  map.fitBounds(bounds, { padding: [56, 48], maxZoom: 16, animate: false });
}

/** It fits the first vehicles, and again when `subject` changes. `follows` keeps them in view. */
export function VehicleMap(props: {
  vehicles: Vehicle[];
  subject?: string;
  follows?: boolean;
}): VNode {
  const { vehicles, subject = "", follows = false } = props;
  const box = useRef<HTMLDivElement>(null);
  const canvas = useRef<HTMLCanvasElement>(null);
  const fitted = useRef<string | null>(null);
  const [view, setView] = useState<{ map: Leaflet; painter: Painter }>();
  const shownTheme = useStore(theme);

  useEffect(() => {
    const element = box.current;
    if (!element || !canvas.current) return;
    const map = createMap(element, {
      zoomControl: false,
      attributionControl: false,
      zoomAnimation: false,
      zoomSnap: 0.25,
      minZoom: 1,
      maxZoom: 19,
    }).setView([25, 10], 1.5);
    const tiles = setting("tile-url");
    if (tiles) tileLayer(tiles, { maxZoom: 19 }).addTo(map);
    control.scale({ imperial: false }).addTo(map);
    const painter = new Painter(map, canvas.current, tiles !== "");
    map.on("move zoom resize", () => painter.draw());
    map.on("mousemove", ({ containerPoint }) => {
      const vehicle = painter.find(containerPoint);
      element.title = vehicle?.id ?? "";
      element.style.cursor = vehicle ? "pointer" : "";
    });
    map.on("click", ({ containerPoint }) => {
      const vehicle = painter.find(containerPoint);
      if (vehicle) navigate("fleet", vehicle.id);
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
    if (first && fitted.current !== subject) {
      fitted.current = subject;
      fit(view.map, vehicles);
    } else if (first && follows) {
      view.map.panInside([first.lat, first.lon], { padding: [60, 60], animate: false });
    }
    view.painter.show(vehicles);
  }, [view, vehicles, subject, follows, shownTheme]);

  return (
    <div class="map">
      <div ref={box} role="application" aria-label={`Map of ${count(vehicles.length, "device")}`} />
      <canvas ref={canvas} />
      <div class="map-tools">
        <button type="button" aria-label="Zoom in" onClick={() => view?.map.zoomIn()}>
          <Icon name="plus" />
        </button>
        <button type="button" aria-label="Zoom out" onClick={() => view?.map.zoomOut()}>
          <Icon name="minus" />
        </button>
        <button type="button" aria-label="Show all" onClick={() => view && fit(view.map, vehicles)}>
          <Icon name="fit" />
        </button>
      </div>
      <small class="map-credit">
        {setting("tile-url")
          ? setting("tile-attribution")
          : "No street map: dashboard_tile_url is not set"}
      </small>
    </div>
  );
}
