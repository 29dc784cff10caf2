// Which of a device's fields are signals, and which of them matter most.
import type { Json } from "../../api/types";

// These are numbers, but their charts say nothing.
export const NOT_A_SIGNAL =
  /(^|[._])(at|ts|time|timestamp|seq|id|imei|iccid|imsi|vin|year|lat|latitude|lon|lng|long|longitude)$/i;

const MAIN_MAX = 6;
// In the order of their importance.
const MAIN = [
  "speed",
  "battery|soc",
  "fuel",
  "range",
  "ignition",
  "locked|doors",
  "odometer|mileage",
].map((names) => new RegExp(`(^|[._])(${names})($|[._])`, "i"));

export function speedName(fields: [string, Json][]): string | undefined {
  const [name] = mainSignals(fields)[0] ?? [];
  return name && MAIN[0]?.test(name) ? name : undefined;
}

/** Returns the usual signals of a vehicle first, and fills up with other numbers and flags. */
export function mainSignals(fields: [string, Json][]): [string, Json][] {
  const signals = fields.filter(
    ([name, value]) => typeof value !== "object" && !NOT_A_SIGNAL.test(name),
  );
  // One of each kind, so that the many values of a battery do not displace the rest.
  const usual = MAIN.flatMap((pattern) =>
    signals
      .filter(([name]) => pattern.test(name))
      .sort(([a], [b]) => a.length - b.length)
      .slice(0, 1),
  );
  const others = signals.filter(([, value]) => typeof value !== "string");
  return [...new Set([...usual, ...others])].slice(0, MAIN_MAX);
}
