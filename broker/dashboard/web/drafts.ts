// Keeps what the user has typed or paged to while they visit other pages. It is only in this tab's
// memory, and ends with the login.
import { useState } from "preact/hooks";
import { href, navigate, route } from "./router";

const PAGES_MAX = 50;
const byPage = new Map<string, Map<string, unknown>>();

function currentPage(): string {
  return href(...route.value.path);
}

function remember(page: string, key: string, value: unknown): void {
  const values = byPage.get(page) ?? new Map<string, unknown>();
  byPage.delete(page);
  byPage.set(page, values.set(key, value));
  if (byPage.size > PAGES_MAX) byPage.delete(byPage.keys().next().value ?? "");
}

/** Like useState(), but the value returns with the page. `key` is unique on that page. */
export function useRemembered<T>(key: string, initial: T): [T, (change: (old: T) => T) => void] {
  const [page] = useState(currentPage);
  const [value, setValue] = useState(() => (byPage.get(page)?.get(key) as T) ?? initial);
  const set = (change: (old: T) => T) =>
    setValue((old) => {
      const next = change(old);
      remember(page, key, next);
      return next;
    });
  return [value, set];
}

/**
 * Returns a function to call when the page's form is saved. It forgets that page's drafts, and goes
 * to `next` unless the user has left the page meanwhile.
 */
export function useSaved(): (...next: string[]) => void {
  const [page] = useState(currentPage);
  return (...next) => {
    byPage.delete(page);
    if (next.length > 0 && currentPage() === page) navigate(...next);
  };
}

export function forgetAllDrafts(): void {
  byPage.clear();
}
