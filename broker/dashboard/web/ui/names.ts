// The name of a device on every page: the value of a chosen tag, such as the plate, or else its id.
import { useEffect, useState } from "preact/hooks";
import { call, path } from "../api/client";
import type { Schema, Tags } from "../api/types";
import { Store, useStore } from "../store";

const KEY = "naru.name-tag";
const FRESH_MS = 60_000;
const KEPT_MAX = 2000;

/** The key of the naming tag, or an empty string. This browser keeps it. */
export const nameTag = new Store(localStorage.getItem(KEY) ?? "");
nameTag.listeners.add((key) => localStorage.setItem(KEY, key));

/** These tags name a device in its heading, in this order, unless the user has chosen another. */
export const USUAL_NAME_TAGS = ["name", "plate"];

const known = new Map<string, { at: number; tags: Promise<Tags> }>();

/** The keys of tags ignore case. */
export function findTag(tags: Tags, key: string): string | undefined {
  return Object.entries(tags).find(([each]) => each.toLowerCase() === key.toLowerCase())?.[1];
}

function nameIn(tags: Tags, id: string): string {
  return findTag(tags, nameTag.value) ?? id;
}

export async function loadName(id: string): Promise<string> {
  if (!nameTag.value) return id;
  let entry = known.get(id);
  if (!entry || entry.at + FRESH_MS < Date.now()) {
    if (known.size >= KEPT_MAX) known.clear();
    const answer = call<Schema<"Tags">>("GET", path(["devices", id, "tags"]));
    entry = {
      at: Date.now(),
      tags: answer.then(
        ({ tags }) => tags,
        () => ({}),
      ),
    };
    known.set(id, entry);
  }
  return nameIn(await entry.tags, id);
}

/** Pass the tags if they are at hand. Otherwise it returns the id until they are loaded. */
export function useDeviceName(id: string, tags?: Tags): string {
  const key = useStore(nameTag);
  const [loaded, setLoaded] = useState({ id, name: id });
  const needsTags = !tags;
  useEffect(() => {
    if (needsTags) void loadName(id).then((name) => setLoaded({ id, name }));
  }, [id, key, needsTags]);
  return tags ? nameIn(tags, id) : loaded.id === id ? loaded.name : id;
}
