// Draws vehicles and clusters.
import { color } from "../theme";
import { number } from "../ui/format";
import { radiusOf, type Mark } from "./clusters";
import { stateOf, STATES, type State } from "./states";

type Pen = CanvasRenderingContext2D;
type Palette = Record<string, string>;

const PATHS = new Map(Object.entries(STATES).map(([state, { path }]) => [state, new Path2D(path)]));
/** Shows the heading of a symbol that is not an arrow. */
const NOSE = new Path2D("M0-12 3.5-7.5H-3.5z");
const TONES = ["surface", "text", "muted", "bad", "accent", "busy", "offline"];

/** The pen turns the result by the heading. A square stays upright, or it could be a diamond. */
function shapeOf(state: State, heading?: number): Path2D {
  const body = PATHS.get(state) ?? new Path2D();
  if (heading === undefined || state === "moving") return body;
  const shape = new Path2D(NOSE);
  shape.addPath(body, new DOMMatrix().rotate(-heading));
  return shape;
}

function drawVehicle(pen: Pen, palette: Palette, mark: Mark, scale: number): void {
  const [vehicle] = mark.vehicles;
  if (!vehicle) return;
  const state = stateOf(vehicle);
  const shape = shapeOf(state, vehicle.heading);
  pen.save();
  pen.translate(mark.x, mark.y);
  pen.rotate(((vehicle.heading ?? 0) * Math.PI) / 180);
  pen.scale(scale, scale);
  pen.fillStyle = palette[mark.alerted ? "bad" : STATES[state].tone] ?? "";
  pen.strokeStyle = palette.surface ?? "";
  pen.lineWidth = 3;
  pen.stroke(shape);
  pen.fill(shape);
  pen.restore();
}

function drawCluster(pen: Pen, palette: Palette, mark: Mark): void {
  pen.beginPath();
  pen.arc(mark.x, mark.y, radiusOf(mark), 0, 2 * Math.PI);
  pen.fillStyle = palette.surface ?? "";
  pen.strokeStyle = palette[mark.alerted ? "bad" : "muted"] ?? "";
  pen.lineWidth = mark.alerted ? 2 : 1.25;
  pen.fill();
  pen.stroke();
  pen.fillStyle = palette.text ?? "";
  pen.fillText(number(mark.vehicles.length), mark.x, mark.y + 4);
}

/** A vehicle gets "!", and a cluster "! 3" if three of its vehicles have an open alert. */
function drawAlertBadge(pen: Pen, palette: Palette, mark: Mark): void {
  const text = mark.vehicles.length === 1 ? "!" : "! " + number(mark.alerted);
  const width = Math.max(13, 8 + pen.measureText(text).width);
  const left = mark.x + radiusOf(mark) * 0.4;
  const top = mark.y - radiusOf(mark) * 0.7 - 12;
  pen.beginPath();
  pen.roundRect(left, top, width, 13, 6.5);
  pen.fillStyle = palette.bad ?? "";
  pen.fill();
  pen.fillStyle = palette.surface ?? "";
  pen.fillText(text, left + width / 2, top + 10);
}

/** The places of the marks are pixels of the canvas. `scale` applies to single vehicles. */
export function drawMarks(pen: Pen, marks: Mark[], scale: number): void {
  const palette = Object.fromEntries(TONES.map((tone) => [tone, color(tone)]));
  pen.save();
  pen.textAlign = "center";
  pen.font = "600 11px Inter, system-ui, sans-serif";
  for (const mark of marks) if (mark.vehicles.length === 1) drawVehicle(pen, palette, mark, scale);
  for (const mark of marks) if (mark.vehicles.length > 1) drawCluster(pen, palette, mark);
  pen.font = "700 10px Inter, system-ui, sans-serif";
  for (const mark of marks) if (mark.alerted) drawAlertBadge(pen, palette, mark);
  pen.restore();
}
