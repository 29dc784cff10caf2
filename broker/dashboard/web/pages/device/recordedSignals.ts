// The signals that a device has recorded in a range. Its state can lack them, as after an erasure.
import { get, path } from "../../api/client";
import { usePoll } from "../../api/hooks";
import type { Json, Narrowed, Schema } from "../../api/types";
import { timesOf, type Range } from "./range";

export type SignalHistory = Narrowed<
  Schema<"SignalHistory">,
  { signals: Record<string, [at: number, value: Json][]> }
>;

async function loadNumericSignals(id: string, range: Range): Promise<[string, Json][]> {
  const url = path(["devices", id, "history"], { ...timesOf(range), points: 2 });
  return Object.entries((await get<SignalHistory>(url)).signals).flatMap(([name, points]) => {
    const [, value] = points.find(([, each]) => typeof each === "number") ?? [];
    return value === undefined ? [] : [[name, value]];
  });
}

/**
 * Returns the name and one value of each numeric signal. It reads a range once, because a signal
 * that appears later is in the state. Loads nothing without an id.
 */
export function useRecordedSignals(id: string | null, range: Range): [string, Json][] {
  const key = id && JSON.stringify([id, range]);
  return usePoll(key, () => loadNumericSignals(id ?? "", range), Infinity).data ?? [];
}
