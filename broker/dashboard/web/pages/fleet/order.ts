// The orders of the fleet's list. The broker provides five, and the browser sorts for the others.
import type { Device, Json } from "../../api/types";
import { valueText } from "../../ui/format";
import { findTag, nameTag } from "../../ui/names";
import type { AlertsByDevice } from "./selection";
import { sortKeysOf } from "./sortKeys";

export interface Order {
  /** One of HIGHEST_FIRST, id, name, status, signal.NAME and tag.KEY. */
  column: string;
  isReversed: boolean;
}

const HIGHEST_FIRST = ["last_seen", "queued", "bytes_today", "bytes_month"];
const collator = new Intl.Collator("en", { numeric: true });

export function isBrokerOrder({ column, isReversed }: Order): boolean {
  return !isReversed && ["id", ...HIGHEST_FIRST].includes(column);
}

export function isDescending({ column, isReversed }: Order): boolean {
  return HIGHEST_FIRST.includes(column) !== isReversed;
}

export function signalOf({ signals = {} }: Device, name: string): Json {
  return Object.hasOwn(signals, name) ? (signals[name] ?? null) : null;
}

export function tagOf({ tags = {} }: Device, key: string): string | null {
  return findTag(tags, key) ?? null;
}

function sortValue(device: Device, column: string, alerts?: AlertsByDevice): Json {
  if (column.startsWith("signal.")) return signalOf(device, column.slice("signal.".length));
  if (column.startsWith("tag.")) return tagOf(device, column.slice("tag.".length));
  if (column === "name") return tagOf(device, nameTag.value) ?? device.id;
  if (column === "status") return (alerts?.has(device.id) ? 0 : 2) + (device.connected ? 0 : 1);
  if (column === "last_seen") return device.connected ? Number.MAX_VALUE : device.last_seen;
  if (column === "bytes_today") return device.traffic?.today.bytes ?? 0;
  if (column === "bytes_month") return device.traffic?.month.bytes ?? 0;
  return column === "queued" ? device.queued : null;
}

/** Numbers come before all other values. */
function compare(one: Json, other: Json): number {
  if (typeof one === "number") return typeof other === "number" ? one - other : -1;
  return typeof other === "number" ? 1 : collator.compare(valueText(one), valueText(other));
}

/** Takes devices in the order of their ids. Those without a value come last in both directions. */
export function sortDevices(devices: Device[], order: Order, alerts?: AlertsByDevice): Device[] {
  if (order.column === "id") return order.isReversed ? [...devices].reverse() : devices;
  const sign = isDescending(order) ? -1 : 1;
  const keys = sortKeysOf(devices.map((device) => sortValue(device, order.column, alerts)));
  return devices
    .map((device, row) => ({ device, value: keys[row] ?? null }))
    .sort(({ value: one }, { value: other }) =>
      one === null || other === null
        ? Number(one === null) - Number(other === null)
        : sign * compare(one, other),
    )
    .map(({ device }) => device);
}
