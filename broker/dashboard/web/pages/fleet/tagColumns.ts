// Chooses the tags that the fleet's list and its export show.
import { useRef } from "preact/hooks";
import { usePoll } from "../../api/hooks";
import type { Device } from "../../api/types";
import { nameTag, USUAL_NAME_TAGS } from "../../ui/names";
import { tagOf, type Order } from "./order";
import { loadAll, searchForm, type Selection } from "./selection";

/** So many devices of a selection, by id, decide its columns on every page and in every order. */
const SAMPLE_DEVICES = 1000;

export function withoutRepeats(keys: string[]): string[] {
  return [...new Map(keys.filter(Boolean).map((key) => [key.toLowerCase(), key])).values()];
}

/** The most common come first. */
function keysOf(devices: Device[]): string[] {
  const counts = new Map<string, number>();
  for (const key of devices.flatMap(({ tags = {} }) => Object.keys(tags)).sort())
    counts.set(key, (counts.get(key) ?? 0) + 1);
  return [...counts].sort(([, one], [, other]) => other - one).map(([key]) => key);
}

/**
 * The chosen tags, or else those that name devices and the most common other. The tags in which a
 * search has found its text follow. `devices` begins with the selection's first device by id.
 */
export function tagColumns(
  devices: Device[],
  chosen: string[],
  find: string,
  order: Order,
): string[] {
  const sample = devices.slice(0, SAMPLE_DEVICES);
  const others = keysOf(sample).filter((key) => key.toLowerCase() !== nameTag.value.toLowerCase());
  const hasPart = (text: string | null) => searchForm(text ?? "").includes(searchForm(find));
  const found = others.filter((key) => find && sample.some((each) => hasPart(tagOf(each, key))));
  const isName = (key: string) => USUAL_NAME_TAGS.includes(key.toLowerCase());
  const usual =
    chosen.length > 0
      ? chosen
      : [...others.filter(isName).sort(), others.find((key) => !isName(key)) ?? ""];
  const sorted = /^tag\.(.*)/.exec(order.column)?.[1] ?? "";
  return withoutRepeats([...usual, ...found.slice(0, 2), sorted]);
}

/** Loads the devices for tagColumns(). Those of the previous selection stay until then. */
export function useTagSample(selection: Selection): Device[] {
  const query = { ...selection, signals: "" };
  const { data } = usePoll(
    JSON.stringify(query),
    (read) => loadAll(read, query, SAMPLE_DEVICES),
    ({ devices }) => 3000 + 20 * devices.length,
  );
  const last = useRef<Device[]>([]);
  last.current = data?.devices ?? last.current;
  return last.current;
}
