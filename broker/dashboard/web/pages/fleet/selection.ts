// Loads the devices that the fleet's page has selected, and their open alerts.
import { path } from "../../api/client";
import { usePoll, type Loaded, type Read } from "../../api/hooks";
import type { Device, Schema } from "../../api/types";

export type Selection = Record<"search" | "find" | "connected" | "where" | "signals", string>;
export type DevicePage = Schema<"Devices">;
/** The names of the open alerts, by device. */
export type AlertsByDevice = Map<string, string[]>;

export const PAGE_ROWS = 50;

export function namesOf(list: string): string[] {
  return [...new Set(list.split(",").map((name) => name.trim()))].filter(Boolean);
}

/** The node compares in this form. */
export function searchForm(text: string): string {
  return text.toLowerCase().replace(/[ -]/g, "");
}

/** Skips the empty pages that a condition can cause. */
export async function loadPage(
  read: Read,
  query: Selection & { sort: string },
  after?: string,
): Promise<DevicePage> {
  const page = await read<DevicePage>(path("devices", { ...query, limit: PAGE_ROWS, after }));
  return page.devices.length === 0 && page.next ? loadPage(read, query, page.next) : page;
}

/** Reads in the order of the ids. The result has a `next` if it has stopped at `max` devices. */
export async function loadAll(
  read: Read,
  selection: Selection,
  max = Infinity,
): Promise<DevicePage> {
  const devices: Device[] = [];
  let next: string | null = "";
  while (next !== null && devices.length < max) {
    const page: DevicePage = await read(
      path("devices", { ...selection, limit: 1000, after: next }),
    );
    devices.push(...page.devices);
    next = page.next;
  }
  return { devices, next };
}

export async function loadAlerts(read: Read): Promise<AlertsByDevice> {
  const names: AlertsByDevice = new Map();
  let after: string | null = "";
  while (after !== null) {
    const page: Schema<"OpenAlerts"> = await read(path("open-alerts", { limit: 1000, after }));
    for (const { device, alert } of page.alerts)
      names.set(device, [...(names.get(device) ?? []), alert]);
    after = page.next;
  }
  return names;
}

export function useAlerts(): Loaded<AlertsByDevice> {
  // An unchanged result keeps its identity, which spares the map from computing its clusters.
  const load = async (read: Read, previous?: AlertsByDevice) => {
    const names = await loadAlerts(read);
    return previous && JSON.stringify([...names]) === JSON.stringify([...previous])
      ? previous
      : names;
  };
  return usePoll("alerts", load, (names) => 3000 + names.size);
}
