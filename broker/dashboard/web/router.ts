// Each view has an address in the URL's fragment, such as #/fleet?search=van.
import { Store, useStore } from "./store";

export interface Route {
  path: string[];
  query: URLSearchParams;
}

function decode(segment: string): string {
  try {
    return decodeURIComponent(segment);
  } catch {
    return segment;
  }
}

function parse(): Route {
  const [path = "", ...query] = location.hash.slice(1).split("?");
  return {
    path: path.split("/").filter(Boolean).map(decode),
    query: new URLSearchParams(query.join("?")),
  };
}

export const route = new Store(parse());
addEventListener("hashchange", () => route.set(parse()));

const lastQueries = new Map<string, string>();
function noteQuery({ path, query }: Route): void {
  if (path.length === 1) lastQueries.set(href(...path), query.toString());
}
noteQuery(route.value);
route.listeners.add(noteQuery);

/** Returns the address of a section as the user has left it, with its filters and columns. */
export function lastAddress(section: string): string {
  const query = lastQueries.get(href(section));
  return href(section) + (query ? "?" + query : "");
}

export function href(...path: string[]): string {
  return "#/" + path.map(encodeURIComponent).join("/");
}

/** The page changes at once. The event "hashchange" would leave a saved form there until later. */
export function navigate(...path: string[]): void {
  location.hash = href(...path);
  route.set(parse());
}

/** Changes the address without a new entry in the browser's history. */
export function replaceAddress(hash: string): void {
  history.replaceState(null, "", hash);
  route.set(parse());
}

/** State that is kept in the address. The value `fallback` is left out. */
export function useParameter(name: string, fallback = ""): [string, (value: string) => void] {
  const { query } = useStore(route);
  const set = (value: string) => {
    const next = new URLSearchParams(route.value.query);
    if (value === fallback) next.delete(name);
    else next.set(name, value);
    const text = next.toString();
    replaceAddress(href(...route.value.path) + (text && "?" + text));
  };
  return [query.get(name) ?? fallback, set];
}
