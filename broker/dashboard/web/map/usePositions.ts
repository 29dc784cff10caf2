// Loads the last positions of a selection of devices.
import { path } from "../api/client";
import { usePoll, type Loaded, type Read } from "../api/hooks";
import type { Narrowed, Schema, Vehicle } from "../api/types";

type Selection = { find?: string; where?: string };
type Page = Narrowed<Schema<"Positions">, { positions: Vehicle[] }>;

async function loadPositions(read: Read, selection: Selection): Promise<Vehicle[]> {
  const pages: Vehicle[][] = [];
  let after: string | null = "";
  while (after !== null) {
    const page: Page = await read(path("positions", { ...selection, after }));
    pages.push(page.positions);
    after = page.next;
  }
  return pages.flat();
}

export function usePositions(selection: Selection = {}): Loaded<Vehicle[]> {
  // A large fleet is read less often, to keep the cost for the broker about the same.
  return usePoll(
    JSON.stringify(selection),
    (read) => loadPositions(read, selection),
    (all) => 1000 + all.length / 2,
  );
}
