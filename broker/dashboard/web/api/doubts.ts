// Checks the names in a condition against the fleet.
import { ApiError, call, path } from "./client";
import { asError } from "./hooks";
import type { Schema } from "./types";

async function findUnknownNames(where: string): Promise<string[]> {
  const url = path("unknown-names", { where });
  return (await call<Schema<"UnknownNames">>("GET", url)).warnings;
}

/** Rewrites each warning about an unknown field of `where`, if devices have a tag of that name. */
export function suggestTags(warnings: string[] = []): Promise<string[]> {
  const suggest = async (warning: string) => {
    const [, fault, name] = /^(where: no device .*has the field '([\w-]+)');/.exec(warning) ?? [];
    if (!name) return warning;
    const tag = `tag('${name}')`;
    const isTag = await findUnknownNames(`${tag} = ''`).then(
      (faults) => faults.length === 0,
      () => false,
    );
    return isTag ? `${fault}, but there is such a tag: write \`${tag}\`` : warning;
  };
  return Promise.all(warnings.map(suggest));
}

/** A check that fails is a doubt too. An invalid guard is left to the request that follows. */
export async function findDoubts(where: string): Promise<string[]> {
  if (!where.trim()) return [];
  try {
    return (await findUnknownNames(where)).map((each) => each.replace(/^where: /, ""));
  } catch (thrown) {
    if (thrown instanceof ApiError && thrown.status === 400) return [];
    return [`the guard's names and values were not checked: ${asError(thrown).message}`];
  }
}
