// Saves the fleet's list as a CSV file. The import of tags reads such a file, and has the names of
// its columns: see broker/fleet/device/tag_sheet.cpp.
import { get } from "../../api/client";
import type { Device, Json } from "../../api/types";
import { csv, download, verbatim } from "../../ui/download";
import { valueText } from "../../ui/format";
import { signalOf, sortDevices, tagOf, type Order } from "./order";
import { loadAlerts, loadAll, namesOf, type Selection } from "./selection";

function statusOf({ protocol, connected }: Device): string {
  return protocol === "lorawan" ? "lorawan" : connected ? "online" : "offline";
}

function cellOf(value: Json): string | number {
  return typeof value === "number" ? value : valueText(value ?? "");
}

function timeOf(at?: number | null): string {
  return at ? new Date(at).toISOString() : "";
}

/** Reads every page of the selection. Fails, and saves nothing, if a part is unavailable. */
export async function exportDevices(
  selection: Selection,
  order: Order,
  tagsOf: (devices: Device[]) => string[],
): Promise<void> {
  const [{ devices }, alerts] = await Promise.all([loadAll(get, selection), loadAlerts(get)]);
  const columns: [string, (device: Device) => Json][] = [
    ["id", ({ id }) => verbatim(id)],
    ["status", statusOf],
    ["open_alerts", ({ id }) => alerts.get(id)?.join(" ") ?? null],
    ["last_seen", ({ last_seen }) => timeOf(last_seen)],
    ["backlog", ({ queued }) => queued],
    ["lat", ({ position }) => position?.lat ?? null],
    ["lon", ({ position }) => position?.lon ?? null],
    ["position_at", ({ position }) => timeOf(position?.at)],
  ];
  for (const name of namesOf(selection.signals))
    columns.push([`signal.${name}`, (device) => signalOf(device, name)]);
  for (const key of tagsOf(devices))
    columns.push([`tag.${key}`, (device) => verbatim(tagOf(device, key) ?? "")]);
  const rows = sortDevices(devices, order, alerts).map((device) =>
    columns.map(([, value]) => cellOf(value(device))),
  );
  download("devices.csv", "text/csv", csv([columns.map(([name]) => name), ...rows]));
}
