// Draws zones, a track and the outline that the user is drawing.
import type { Map as Leaflet } from "leaflet";
import type { LonLat, ZoneShape } from "../api/types";
import { color } from "../theme";

const LABELLED_MAX = 40;
const CIRCLE_CORNERS = 64;
const METRES_PER_DEGREE = 111_195;

export interface Shapes {
  zones?: ZoneShape[];
  track?: LonLat[];
  draft?: LonLat[];
}

type Pen = CanvasRenderingContext2D;

function circleOf([lon, lat]: LonLat, metres: number): LonLat[] {
  const north = metres / METRES_PER_DEGREE;
  const east = north / Math.cos((lat * Math.PI) / 180);
  return Array.from({ length: CIRCLE_CORNERS }, (_, corner) => {
    const angle = (2 * Math.PI * corner) / CIRCLE_CORNERS;
    return [lon + east * Math.cos(angle), lat + north * Math.sin(angle)];
  });
}

export function ringsOf({ geometry, properties }: ZoneShape): LonLat[][] {
  if (geometry.type === "Point") return [circleOf(geometry.coordinates, properties.radius ?? 0)];
  return geometry.type === "Polygon" ? geometry.coordinates : geometry.coordinates.flat();
}

function lineOf(map: Leaflet, places: LonLat[], isClosed: boolean): Path2D {
  const line = new Path2D();
  // latLngToContainerPoint() rounds to pixels, which makes a curve jagged.
  const origin = map.getPixelBounds().getTopLeft();
  for (const [lon, lat] of places) {
    const { x, y } = map.project([lat, lon]).subtract(origin);
    line.lineTo(x, y);
  }
  if (isClosed) line.closePath();
  return line;
}

function drawArea(pen: Pen, map: Leaflet, rings: LonLat[][], tint: string): void {
  const area = new Path2D();
  for (const ring of rings) area.addPath(lineOf(map, ring, true));
  pen.fillStyle = tint + "1f";
  pen.strokeStyle = tint;
  pen.lineWidth = 1.5;
  pen.fill(area, "evenodd");
  pen.stroke(area);
}

function drawDots(pen: Pen, map: Leaflet, places: LonLat[], fill: string): void {
  pen.fillStyle = fill;
  for (const [lon, lat] of places) {
    const { x, y } = map.latLngToContainerPoint([lat, lon]);
    pen.beginPath();
    pen.arc(x, y, 4, 0, 2 * Math.PI);
    pen.fill();
    pen.stroke();
  }
}

/** The label stands above the zone's northernmost corner. */
function drawLabel(pen: Pen, map: Leaflet, shape: ZoneShape, tint: string): void {
  const [lon, lat] = ringsOf(shape)
    .flat()
    .reduce((top, each) => (each[1] > top[1] ? each : top), [0, -90]);
  const { x, y } = map.latLngToContainerPoint([lat, lon]);
  const name = shape.properties.name || shape.properties.zone;
  const label = name.length > 24 ? name.slice(0, 23) + "…" : name;
  pen.textAlign = "center";
  pen.fillStyle = tint;
  pen.strokeStyle = color("map");
  pen.lineWidth = 3;
  pen.strokeText(label, x, y - 6);
  pen.fillText(label, x, y - 6);
}

export function drawShapes(pen: Pen, map: Leaflet, shapes: Shapes): void {
  const { zones = [], track = [], draft = [] } = shapes;
  const tint = color("series-1");
  pen.save();
  for (const zone of zones) drawArea(pen, map, ringsOf(zone), tint);
  if (zones.length <= LABELLED_MAX) for (const zone of zones) drawLabel(pen, map, zone, tint);

  pen.strokeStyle = color("busy");
  pen.lineWidth = 3;
  pen.stroke(lineOf(map, track, false));
  drawDots(pen, map, track.slice(0, 1), color("surface"));
  drawDots(pen, map, track.slice(-1), color("busy"));

  drawArea(pen, map, [draft], color("warn"));
  drawDots(pen, map, draft, color("surface"));
  pen.restore();
}
