// Checks conditions against the fleet before they are used.
import { useRef } from "preact/hooks";
import { sentence } from "../ui/format";
import { call, path } from "./client";

interface Devices {
  devices: unknown[];
  warnings?: string[];
}

/** A failure is left to the request that follows. A fleet without devices gives no doubts. */
async function findDoubts(conditions: string[]): Promise<string[]> {
  const list = (query: Record<string, string>) =>
    call<Devices>("GET", path("devices", { limit: 1, ...query })).catch(() => null);
  if (conditions.length === 0 || !(await list({}))?.devices.length) return [];
  // The prefix keeps the list short, and does not limit the check.
  const lists = conditions.map((where) => list({ where, check_names: "true", prefix: "\x7f" }));
  const warnings = (await Promise.all(lists)).flatMap((each) => each?.warnings ?? []);
  return [...new Set(warnings)].map((each) => sentence(each.replace(/^where: /, "")));
}

/**
 * Returns a check that throws if the conditions name something that no device has. It passes when
 * the user repeats the action with the same conditions.
 */
export function useDoubts(verb: string): (...conditions: (string | undefined)[]) => Promise<void> {
  const accepted = useRef("");
  return async (...typed) => {
    const conditions = typed.filter((each): each is string => Boolean(each?.trim()));
    if (accepted.current === JSON.stringify(conditions)) return;
    const doubts = await findDoubts(conditions);
    if (doubts.length === 0) return;
    accepted.current = JSON.stringify(conditions);
    throw new Error(`${doubts.join(" ")} If it is right, press ${verb} again.`);
  };
}
