// The collections of named definitions: alerts, trips and zones.
import { linesOf, shorten } from "../ui/format";
import { call, get, getOrNull, path } from "./client";
import type { JsonObject } from "./types";

export type Definition = JsonObject & { name: string; source: "file" | "api"; problem?: string };

export async function listDefinitions<T = Definition>(collection: string): Promise<T[]> {
  return (await get<Record<string, T[]>>(path(collection)))[collection] ?? [];
}

/** A definition as it is now. */
type Current = JsonObject & { version: number };

async function readDefinition(url: string): Promise<Current> {
  const current = await getOrNull<Current>(`${url}?with_version=true`);
  if (!current) throw new Error("Nothing was saved, because someone has deleted this definition.");
  return current;
}

/** Fails unless the definition still has this version. Version 0 means that it does not exist. */
export async function putDefinition(url: string, body: object, version: number): Promise<void> {
  await call("PUT", `${url}?if_version=${version}`, body);
}

/** Unlike a plain PUT, it does not replace a definition of the same name. */
export async function createDefinition(
  collection: string,
  name: string,
  body: object,
): Promise<void> {
  if ((await listDefinitions(collection)).some((each) => each.name === name)) {
    throw new Error(`The name ${name} is in use. Choose another name.`);
  }
  await putDefinition(path([collection, name]), body, 0);
}

/**
 * Returns the request that saves a definition with these changes. An empty text removes its option.
 * Options that the form lacks, as of a newer node, stay as they are.
 */
export function withOptions(
  original: JsonObject = {},
  changes: Record<string, string>,
): JsonObject {
  const isOption = (key: string) =>
    !["name", "version", "source", "problem", "warnings"].includes(key);
  const entries = Object.entries({ ...original, ...changes });
  return Object.fromEntries(
    entries.filter(([key]) => isOption(key) && changes[key]?.trim() !== ""),
  );
}

/**
 * Returns the definition as it is now, with the differences between `loaded` and `edited`. Throws
 * if a colleague has deleted it, or has changed one of the same options.
 */
export async function mergeEdits(
  url: string,
  loaded: JsonObject,
  edited: JsonObject,
): Promise<[JsonObject, version: number]> {
  const current = await readDefinition(url);
  const [base, merged] = [withOptions(loaded, {}), withOptions(current, {})];
  for (const key of Object.keys({ ...base, ...edited })) {
    const [before, ours, theirs] = [base, edited, merged].map((each) => linesOf(each[key]));
    if (ours === before || ours === theirs) continue;
    if (theirs !== before) {
      const change = theirs ? `changed '${key}' to '${shorten(theirs, 80)}'` : `removed '${key}'`;
      throw new Error(`Nothing was saved, because someone has ${change}. Reload the page.`);
    }
    const value = edited[key];
    if (value === undefined) delete merged[key];
    else merged[key] = value;
  }
  return [merged, current.version];
}

/** The texts of a form when it was opened, and now. An empty text stands for no option. */
export type Edit = Record<"loaded" | "edited", Record<string, string>>;

/** Saves what mergeEdits() makes of the edit. */
export async function editDefinition(url: string, { loaded, edited }: Edit): Promise<void> {
  await putDefinition(url, ...(await mergeEdits(url, loaded, withOptions({}, edited))));
}
