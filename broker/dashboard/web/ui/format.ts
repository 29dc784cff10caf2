import type { Json, Payload } from "../api/types";

const plain = new Intl.NumberFormat("en", { maximumFractionDigits: 1 });
const precise = new Intl.NumberFormat("en", { maximumFractionDigits: 3 });
const compact = new Intl.NumberFormat("en", { notation: "compact", maximumFractionDigits: 1 });

export function number(value: number): string {
  return plain.format(value);
}

export function measure(value: number): string {
  return precise.format(value);
}

export function shortNumber(value: number): string {
  return Math.abs(value) < 100_000 ? precise.format(value) : compact.format(value);
}

export function count(value: number, noun: string): string {
  return `${number(value)} ${noun}${value === 1 ? "" : "s"}`;
}

export function bytes(value: number): string {
  const power = Math.min(4, Math.floor(Math.log2(Math.max(value, 1)) / 10));
  return `${number(value / 1024 ** power)} ${["B", "KiB", "MiB", "GiB", "TiB"][power]}`;
}

/** A measured time, to the second: 1 h 59 min 5 s. */
export function duration(seconds: number): string {
  const parts = {
    d: seconds / 86_400,
    h: (seconds / 3600) % 24,
    min: (seconds / 60) % 60,
    s: seconds % 60,
  };
  const shown = Object.entries(parts).filter(([, value]) => value >= 1);
  return shown.map(([unit, value]) => `${Math.floor(value)} ${unit}`).join(" ") || "0 s";
}

/** Rounds down to one unit. Use it only for a distance from the present. */
export function roughDuration(seconds: number): string {
  if (seconds < 60) return `${Math.floor(seconds)} s`;
  if (seconds < 3600) return `${Math.floor(seconds / 60)} min`;
  if (seconds < 172_800) return `${Math.floor(seconds / 3600)} h`;
  return `${Math.floor(seconds / 86_400)} days`;
}

/** Uses the largest unit that needs no rounding. */
export function exactDuration(seconds: number): string {
  if (seconds % 86_400 === 0) return count(seconds / 86_400, "day");
  if (seconds % 3600 === 0) return count(seconds / 3600, "hour");
  return seconds % 60 === 0 ? count(seconds / 60, "minute") : count(seconds, "second");
}

export function ago(at: number): string {
  const seconds = (Date.now() - at) / 1000;
  return seconds < 5 ? "just now" : `${roughDuration(seconds)} ago`;
}

export function clock(at: number): string {
  return new Date(at).toLocaleTimeString("en-GB");
}

/** Turns connection_lost into "connection lost". */
export function words(name: string): string {
  return name.replaceAll("_", " ");
}

/** The broker's messages begin in lower case and have no full stop. */
export function sentence(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1) + (/[.?!]$/.test(text) ? "" : ".");
}

export function valueText(value: Json): string {
  return typeof value === "string" ? value : JSON.stringify(value);
}

export function payloadText(message: Payload): string {
  return message.payload ?? `base64: ${message.payload_base64 ?? ""}`;
}

export function shorten(text: string, characters = 400): string {
  const rest = text.length - characters;
  return rest > 0 ? `${text.slice(0, characters)}… (${number(rest)} more characters)` : text;
}

/** Lists the values of nested objects, with names such as position.lat. */
export function leaves(value: Json, label = (key: string) => key, prefix = ""): [string, Json][] {
  if (typeof value !== "object" || value === null || Array.isArray(value)) return [[prefix, value]];
  return Object.entries(value).flatMap(([name, inner]) =>
    leaves(inner, label, prefix ? `${prefix}.${label(name)}` : label(name)),
  );
}

/** Puts each value of a repeated option on its own line. */
export function linesOf(value: Json | undefined): string {
  return [value ?? []].flat().map(valueText).join("\n");
}

export function day(at: number): string {
  return new Date(at).toLocaleDateString("en-GB", { day: "numeric", month: "short" });
}

/** The value of a datetime-local input. */
export function localTime(at: number): string {
  return new Date(at - 60_000 * new Date(at).getTimezoneOffset()).toISOString().slice(0, 19);
}

const zoneNames = new Intl.DateTimeFormat("en-GB", { timeZoneName: "short" });

/** The name of the browser's time zone at that time, such as CET or GMT+9. */
export function zoneAt(at: number): string {
  return zoneNames.formatToParts(at).find(({ type }) => type === "timeZoneName")?.value ?? "";
}

/** The one format of a point in time: 2026-11-22 18:00:05 GMT+9. */
export function moment(at: number): string {
  return at < 2.5e14 ? `${localTime(at).replace("T", " ")} ${zoneAt(at)}` : String(at);
}

export function distance(metres: number | null, source?: string | null): string {
  if (metres === null || source === null) return "–";
  return metres < 1000 ? `${Math.round(metres)} m` : `${number(metres / 1000)} km`;
}

export function reading(value: Json): string {
  return typeof value === "number" ? measure(value) : valueText(value);
}

/** Such as "battery 18, speed 40". A null, as for a tag that is not set, is left out. */
export function readings(values: Json): string {
  return leaves(values ?? {})
    .filter(([, value]) => value !== null)
    .map(([name, value]) => `${name} ${reading(value)}`)
    .join(", ");
}
