// Reads the strings of a column as numbers or as versions, for sorting.
import type { Json } from "../../api/types";
import { versionSortKey } from "../../ui/versions";

/** Reads -2, 7.5, 7,5 and 1,200.25, as a condition does. 7,500 is ambiguous, and stays a string. */
function numberIn(text: string): number | undefined {
  if (/^[+-]?(\d{1,15}(\.\d+)?|\d{1,3}(,\d{3})+\.\d+)$/.test(text))
    return Number(text.replaceAll(",", ""));
  return /^[+-]?\d{1,15},(?!\d{3}$)\d+$/.test(text) ? Number(text.replace(",", ".")) : undefined;
}

/** Returns true for a column with a version that is no number, or with 1.10 beside 1.9. */
function hasVersions(texts: string[]): boolean {
  const isVersion = (text: string) => text.includes(".") && versionSortKey(text) !== text;
  if (texts.some((text) => isVersion(text) && numberIn(text) === undefined)) return true;
  if (texts.some((text) => text.startsWith("-"))) return false;
  return (
    texts.some((text) => /^\d+\.[1-9]0$/.test(text)) && texts.some((text) => /^\d+\.\d$/.test(text))
  );
}

/** The whole column decides, because 1.25 is below 1.5 as a number and above it as a version. */
export function sortKeysOf(column: Json[]): Json[] {
  const keyOf = hasVersions(column.filter((value) => typeof value === "string"))
    ? versionSortKey
    : (text: string) => numberIn(text) ?? text;
  return column.map((value) => (typeof value === "string" ? keyOf(value) : value));
}
