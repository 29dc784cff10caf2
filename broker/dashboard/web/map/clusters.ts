// Groups vehicles that are too dense to be drawn one by one.
//
// The groups depend on the zoom and not on the view, so panning neither computes nor changes them.
import type { Map as Leaflet } from "leaflet";
import type { Vehicle } from "../api/types";

const CELL_PX = 64;
/** This many vehicles in one cell are a cluster, even if they do not cover each other. */
const DENSE_MIN = 8;

/** One vehicle or a cluster. `x` and `y` are pixels of the whole world at one zoom. */
export interface Mark {
  x: number;
  y: number;
  vehicles: Vehicle[];
  /** The number of its vehicles that have an open alert. */
  alerted: number;
}

export function radiusOf({ vehicles: { length } }: Mark): number {
  return length === 1 ? 5 : 7 + 3 * String(length).length;
}

function cellOf({ x, y }: Mark, right = 0, down = 0): number {
  return (Math.floor(x / CELL_PX) + right) * 2 ** 24 + Math.floor(y / CELL_PX) + down;
}

function addTo(cells: Map<number, Mark[]>, mark: Mark): void {
  const cell = cells.get(cellOf(mark));
  if (cell) cell.push(mark);
  else cells.set(cellOf(mark), [mark]);
}

function joinAtCenter(marks: Mark[]): Mark {
  const sum = (value: (mark: Mark) => number) => marks.reduce((all, each) => all + value(each), 0);
  return {
    x: sum(({ x }) => x) / marks.length,
    y: sum(({ y }) => y) / marks.length,
    vehicles: marks.flatMap(({ vehicles }) => vehicles),
    alerted: sum(({ alerted }) => alerted),
  };
}

function findCovering(cells: Map<number, Mark[]>, mark: Mark): Mark | undefined {
  const covers = (other: Mark) => {
    // Between two clusters, the gap leaves space for the count of alerts.
    const gap = mark.vehicles.length > 1 ? 14 : 2;
    return Math.hypot(other.x - mark.x, other.y - mark.y) < radiusOf(other) + radiusOf(mark) + gap;
  };
  for (const right of [0, -1, 1]) {
    for (const down of [0, -1, 1]) {
      const found = cells.get(cellOf(mark, right, down))?.find(covers);
      if (found) return found;
    }
  }
  return undefined;
}

/** Merges each mark into a larger one that covers it. Changes the marks. */
function absorbCovered(marks: Mark[]): Mark[] {
  const largestFirst = marks.sort((one, other) => other.vehicles.length - one.vehicles.length);
  const placed = new Map<number, Mark[]>();
  for (const mark of largestFirst) {
    const covering = findCovering(placed, mark);
    if (covering) {
      covering.vehicles = covering.vehicles.concat(mark.vehicles);
      covering.alerted += mark.alerted;
    } else {
      addTo(placed, mark);
    }
  }
  return [...placed.values()].flat();
}

/** Each vehicle is in exactly one of the marks. */
export function gatherMarks(map: Leaflet, vehicles: Vehicle[]): Mark[] {
  const cells = new Map<number, Mark[]>();
  for (const vehicle of vehicles) {
    const { x, y } = map.project([vehicle.lat, vehicle.lon]);
    addTo(cells, { x, y, vehicles: [vehicle], alerted: vehicle.alerts?.length ? 1 : 0 });
  }
  const marks = [...cells.values()].flatMap((cell) =>
    cell.length < DENSE_MIN ? cell : [joinAtCenter(cell)],
  );
  // A mark grows when it absorbs another, and can then cover a third.
  return absorbCovered(absorbCovered(marks));
}
