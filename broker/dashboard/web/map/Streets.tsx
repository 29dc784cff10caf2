// The map's tiles: those of dashboard_tile_url, or OpenStreetMap's after the user turns them on.
import { tileLayer, type Map as Leaflet } from "leaflet";
import type { VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import { Store, useStore } from "../store";
import type { Painter } from "./painter";

const KEY = "naru.streets";
// dashboard_files.cpp permits this origin.
const OSM_TILES = "https://tile.openstreetmap.org/{z}/{x}/{y}.png";

const wantsStreets = new Store(localStorage.getItem(KEY) !== null);
// Turning them off in one tab stops the requests of all tabs.
addEventListener("storage", () => wantsStreets.set(localStorage.getItem(KEY) !== null));

function toggleStreets(): void {
  if (wantsStreets.value) localStorage.removeItem(KEY);
  else localStorage.setItem(KEY, "on");
  wantsStreets.set(!wantsStreets.value);
}

function setting(name: string): string {
  return document.querySelector<HTMLMetaElement>(`meta[name="${name}"]`)?.content ?? "";
}

export function Streets({ map, painter }: { map: Leaflet; painter: Painter }): VNode {
  const isOn = useStore(wantsStreets);
  const [hasFailed, setFailed] = useState(false);
  const configured = setting("tile-url");
  const url = configured || (isOn ? OSM_TILES : "");
  useEffect(() => {
    if (!url) return;
    // OpenStreetMap requires a Referer, also behind a proxy that sets a stricter policy.
    const layer = tileLayer(url, {
      maxZoom: 19,
      referrerPolicy: "strict-origin",
      updateWhenIdle: true,
    });
    layer.on("tileerror", () => setFailed(true)).on("tileload", () => setFailed(false));
    layer.addTo(map);
    return () => void layer.remove();
  }, [map, url]);
  useEffect(() => painter.setHasTiles(url !== "" && !hasFailed), [painter, url, hasFailed]);

  if (configured) return <small class="map-credit">{setting("tile-attribution")}</small>;
  return (
    <>
      {isOn && (
        <small class="map-credit">
          ©{" "}
          <a href="https://www.openstreetmap.org/copyright" target="_blank" rel="noreferrer">
            OpenStreetMap
          </a>{" "}
          contributors
        </small>
      )}
      <small class="map-streets">
        <button type="button" onClick={toggleStreets}>
          {isOn ? "Hide streets" : "Show streets"}
        </button>
        {isOn && hasFailed
          ? "This browser cannot load the streets from OpenStreetMap."
          : "With streets, OpenStreetMap sees your IP address, this site's name and where you look."}
      </small>
    </>
  );
}
