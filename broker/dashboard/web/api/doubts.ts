// Checks a command's guard against the fleet before the command is sent.
import { useRef } from "preact/hooks";
import { sentence } from "../ui/format";
import { call, path } from "./client";

/** A failure is left to the request that follows. */
async function findDoubts(where: string): Promise<string[]> {
  const url = path("devices", { where, check_names: true, limit: 1 });
  const answer = await call<{ warnings?: string[] }>("GET", url).catch(() => null);
  return (answer?.warnings ?? []).map((each) => sentence(each.replace(/^where: /, "")));
}

/**
 * Returns a check that throws if the guard names something that no device has. It passes when the
 * user sends the same guard again.
 */
export function useGuardCheck(): (condition: string) => Promise<void> {
  const accepted = useRef("");
  return async (condition) => {
    if (!condition.trim() || accepted.current === condition) return;
    const doubts = await findDoubts(condition);
    if (doubts.length === 0) return;
    accepted.current = condition;
    throw new Error(`${doubts.join(" ")} If it is right, press Send again.`);
  };
}
