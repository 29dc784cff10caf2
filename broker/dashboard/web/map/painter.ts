// Draws the vehicles on one canvas, which stays fast where 20,000 marker elements would not.
import type { Map as Leaflet, Point } from "leaflet";
import type { Vehicle } from "../api/types";
import { color } from "../theme";
import { loadName } from "../ui/names";
import { gatherMarks, radiusOf, type Mark } from "./clusters";
import { drawMarks } from "./marks";
import { outlines } from "./outlines";
import { drawShapes, type Shapes } from "./shapes";

const OUTLINE_ZOOM_MAX = 7; // Closer than this, their coasts are visibly wrong.
const LOCATOR_ZOOM = 3;
const TRAILED_MAX = 500;
const LABELLED_MAX = 40;
const TRAIL_POINTS = 150;
const MARGIN_PX = 40; // A mark this far outside the view can reach into it.

function lineTo(pen: CanvasRenderingContext2D, { x, y }: Point): void {
  pen.lineTo(x, y);
}

export class Painter {
  private vehicles: Vehicle[] = [];
  /** The marks of all vehicles. Cleared when the vehicles change. */
  private gathered?: { zoom: number; marks: Mark[] };
  /** The marks in the view, in pixels of the canvas. */
  private visible: Mark[] = [];
  private shapes: Shapes = {};
  private hasTiles = false;
  private trails = new Map<string, [number, number][]>();
  /** By id, for the vehicles that have a label. */
  private names = new Map<string, string>();

  constructor(
    private readonly map: Leaflet,
    private readonly canvas: HTMLCanvasElement,
  ) {}

  setHasTiles(hasTiles: boolean): void {
    if (hasTiles === this.hasTiles) return;
    this.hasTiles = hasTiles;
    this.draw();
  }

  show(vehicles: Vehicle[], shapes: Shapes): void {
    this.shapes = shapes;
    if (vehicles !== this.vehicles) this.gathered = undefined;
    this.vehicles = vehicles;
    const trails = new Map<string, [number, number][]>();
    const hasTrails = vehicles.length <= TRAILED_MAX && !shapes.track;
    for (const { id, lat, lon } of hasTrails ? vehicles : []) {
      const trail = this.trails.get(id) ?? [];
      const [lastLat, lastLon] = trail.at(-1) ?? [lat, lon];
      // A jump of about 500 m starts a new trail.
      const hasJumped = Math.hypot(lat - lastLat, lon - lastLon) > 0.005;
      const hasMoved = trail.length === 0 || lat !== lastLat || lon !== lastLon;
      const kept = hasJumped ? [] : trail.slice(-TRAIL_POINTS);
      trails.set(id, hasMoved ? [...kept, [lat, lon]] : trail);
    }
    this.trails = trails;
    this.draw();
  }

  /** Returns the vehicles of the nearest mark within a finger's width of a point of the canvas. */
  find(at: Point): Vehicle[] {
    let nearest: Vehicle[] = [];
    let distance = 11;
    for (const mark of this.visible) {
      const own = Math.hypot(mark.x - at.x, mark.y - at.y) - radiusOf(mark);
      if (own < distance) [nearest, distance] = [mark.vehicles, own];
    }
    return nearest;
  }

  draw(): void {
    const size = this.map.getSize();
    const pen = this.canvas.getContext("2d");
    if (!pen) return;
    this.canvas.width = size.x * devicePixelRatio;
    this.canvas.height = size.y * devicePixelRatio;
    pen.scale(devicePixelRatio, devicePixelRatio);
    pen.font = "11px Inter, system-ui, sans-serif";
    pen.lineJoin = pen.lineCap = "round";
    if (!this.hasTiles) {
      if (this.map.getZoom() <= OUTLINE_ZOOM_MAX) this.drawCountries(pen);
      else this.drawGrid(pen, size);
    }
    if (!this.hasTiles && this.map.getZoom() > OUTLINE_ZOOM_MAX) this.drawLocator(pen, size);
    drawShapes(pen, this.map, this.shapes);
    this.visible = this.marksInView(size);
    const isSparse = this.visible.length <= LABELLED_MAX;
    if (isSparse) this.drawTrails(pen);
    drawMarks(pen, this.visible, isSparse ? 1.15 : 0.8);
    if (isSparse) this.drawLabels(pen);
  }

  private marksInView(size: Point): Mark[] {
    const zoom = this.map.getZoom();
    if (this.gathered?.zoom !== zoom)
      this.gathered = { zoom, marks: gatherMarks(this.map, this.vehicles) };
    const corner = this.map.getPixelBounds().getTopLeft();
    const isWithin = (at: number, length: number) => at > -MARGIN_PX && at < length + MARGIN_PX;
    return this.gathered.marks
      .filter(({ x, y }) => isWithin(x - corner.x, size.x) && isWithin(y - corner.y, size.y))
      .map((mark) => ({ ...mark, x: mark.x - corner.x, y: mark.y - corner.y }));
  }

  /** A small map of the region, because a grid alone does not say where in the world this is. */
  private drawLocator(pen: CanvasRenderingContext2D, size: Point): void {
    const side = size.x < 500 ? 84 : 116;
    const center = this.map.project(this.map.getCenter(), LOCATOR_ZOOM);
    pen.save();
    pen.translate(size.x - side / 2 - 12, size.y - side / 2 - 28);
    const frame = new Path2D();
    frame.roundRect(-side / 2, -side / 2, side, side, 8);
    pen.fillStyle = color("line");
    pen.fill(frame);
    pen.clip(frame);
    this.drawCountries(pen, (lat, lon) =>
      this.map.project([lat, lon], LOCATOR_ZOOM).subtract(center),
    );
    pen.stroke(frame);
    pen.fillStyle = color("text");
    pen.beginPath();
    pen.arc(0, 0, 3, 0, 2 * Math.PI);
    pen.fill();
    pen.restore();
  }

  private project(lat: number, lon: number): Point {
    return this.map.latLngToContainerPoint([lat, lon]);
  }

  private drawCountries(pen: CanvasRenderingContext2D, project = this.project.bind(this)): void {
    pen.lineWidth = 1;
    pen.fillStyle = color("surface");
    pen.strokeStyle = color("line-strong");
    for (const ring of outlines) {
      pen.beginPath();
      for (const [lon, lat] of ring) lineTo(pen, project(lat, lon));
      pen.fill();
      pen.stroke();
    }
  }

  private drawGrid(pen: CanvasRenderingContext2D, size: Point): void {
    const bounds = this.map.getBounds();
    const wanted = (110 * (bounds.getEast() - bounds.getWest())) / size.x;
    const power = Math.floor(Math.log10(wanted));
    const step = ([1, 2, 5].find((each) => each * 10 ** power >= wanted) ?? 10) * 10 ** power;
    const label = (degrees: number) => `${degrees.toFixed(Math.max(0, -power))}°`;
    const line = color("line-strong");
    const text = color("muted");
    const rule = (
      rectangle: [number, number, number, number],
      name: string,
      x: number,
      y: number,
    ) => {
      pen.fillStyle = line;
      pen.fillRect(...rectangle);
      pen.fillStyle = text;
      pen.fillText(name, x, y);
    };
    for (let lon = Math.ceil(bounds.getWest() / step) * step; lon < bounds.getEast(); lon += step) {
      const { x } = this.project(0, lon);
      rule([x, 0, 0.5, size.y], label(lon), x + 4, 14);
    }
    const north = bounds.getNorth();
    for (let lat = Math.ceil(bounds.getSouth() / step) * step; lat < north; lat += step) {
      const { y } = this.project(lat, 0);
      rule([0, y, size.x, 0.5], y > 32 && y < size.y - 32 ? label(lat) : "", 4, y - 4);
    }
  }

  private drawTrails(pen: CanvasRenderingContext2D): void {
    pen.strokeStyle = color("accent") + "66";
    pen.lineWidth = 3;
    for (const {
      vehicles: [vehicle, other],
    } of this.visible) {
      const trail = vehicle && !other && this.trails.get(vehicle.id);
      if (!trail) continue;
      pen.beginPath();
      for (const [lat, lon] of trail) lineTo(pen, this.project(lat, lon));
      pen.stroke();
    }
  }

  /** Leaves out a label that would cover another label or a vehicle. */
  private drawLabels(pen: CanvasRenderingContext2D): void {
    pen.font = "600 11px Inter, system-ui, sans-serif";
    pen.fillStyle = color("text");
    pen.strokeStyle = color("map");
    pen.lineWidth = 3;
    const drawn: Mark[] = [];
    const names = new Map<string, string>();
    for (const mark of this.visible) {
      const [vehicle, other] = mark.vehicles;
      if (!vehicle || other) continue;
      const isBeside = ({ x, y }: Mark) =>
        x > mark.x && x < mark.x + 70 && Math.abs(y - mark.y) < 12;
      const isNear = ({ x, y }: Mark) => Math.abs(x - mark.x) < 64 && Math.abs(y - mark.y) < 13;
      if (drawn.some(isNear) || this.visible.some(isBeside)) continue;
      drawn.push(mark);
      const name = this.names.get(vehicle.id) ?? vehicle.id;
      names.set(vehicle.id, name);
      void this.refreshName(vehicle.id);
      const label = name.length > 24 ? name.slice(0, 23) + "…" : name;
      pen.strokeText(label, mark.x + 14, mark.y + 4);
      pen.fillText(label, mark.x + 14, mark.y + 4);
    }
    this.names = names;
  }

  private async refreshName(id: string): Promise<void> {
    const name = await loadName(id);
    if (!this.canvas.isConnected || !this.names.has(id) || this.names.get(id) === name) return;
    this.names.set(id, name);
    this.draw();
  }
}
