// Checks a command's guard against the fleet before the command is sent.
import { ApiError, call, path } from "./client";
import { asError } from "./hooks";

/** A check that fails is a doubt too. An invalid guard is left to the request that follows. */
export async function findDoubts(where: string): Promise<string[]> {
  if (!where.trim()) return [];
  try {
    const url = path("unknown-names", { where });
    const { warnings = [] } = await call<{ warnings?: string[] }>("GET", url);
    return warnings.map((each) => each.replace(/^where: /, ""));
  } catch (thrown) {
    if (thrown instanceof ApiError && thrown.status === 400) return [];
    return [`the guard's names and values were not checked: ${asError(thrown).message}`];
  }
}
