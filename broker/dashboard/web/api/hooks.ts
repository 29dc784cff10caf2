// Loading and changing things from a component.
import { useCallback, useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { useRemembered } from "../drafts";
import { Store } from "../store";
import { call, gapOf, isOutage, path } from "./client";

/** Like get(), but it accepts an incomplete answer and records the gap. */
export type Read = <T>(url: string) => Promise<T>;

/** Has an entry for each mounted poll whose data is incomplete or unavailable. */
export const shortfalls = new Store<{ reason: string }[]>([]);

function useShortfall(reason?: string): void {
  useLayoutEffect(() => {
    if (!reason) return;
    const own = { reason };
    shortfalls.set([...shortfalls.value, own]);
    return () => shortfalls.set(shortfalls.value.filter((each) => each !== own));
  }, [reason]);
}

export interface Loaded<T> {
  /** The last result. It stays while later attempts fail. */
  data?: T;
  /** Describes what `data` lacks, if any answer that it was built from was incomplete. */
  gap?: string;
  error?: Error;
  reload: () => void;
}

export function asError(thrown: unknown): Error {
  return thrown instanceof Error ? thrown : new Error(String(thrown));
}

/**
 * Calls `load` with its last result again and again, while the tab is visible. A new `key` starts
 * over, and null loads nothing. `pause` is in milliseconds. Gaps and outages go to `shortfalls`.
 */
export function usePoll<T>(
  key: string | null,
  load: (read: Read, previous?: T) => Promise<T>,
  pause: number | ((data: T) => number) = 2000,
): Loaded<T> {
  const [state, setState] = useState<{ key?: string; data?: T; gap?: string; error?: Error }>({});
  const latest = useRef({ load, pause });
  latest.current = { load, pause };
  const reload = useRef(() => {});
  useEffect(() => {
    if (key === null) return;
    let data: T | undefined;
    let gap: string | undefined;
    let timer = 0;
    let round = 0; // A result of an earlier round is stale.
    const run = async () => {
      const own = ++round;
      clearTimeout(timer);
      let error: Error | undefined;
      let newGap: string | undefined;
      const read = async <Answer>(url: string) => {
        const answer = await call<Answer>("GET", url);
        newGap ??= gapOf(answer);
        return answer;
      };
      const result = await latest.current.load(read, data).catch((thrown: unknown) => {
        error = asError(thrown);
        return data;
      });
      if (own !== round) return;
      data = result;
      if (!error) gap = newGap;
      setState({ key, data, gap, error });
      const wanted = latest.current.pause;
      const wait = typeof wanted === "number" ? wanted : data === undefined ? 2000 : wanted(data);
      const delay = error ? 2000 : gap ? Math.min(wait, 5000) : wait;
      if (delay !== Infinity) timer = setTimeout(runIfVisible, delay);
    };
    const runIfVisible = () => void (document.hidden || run());
    const onVisible = () => void (latest.current.pause === Infinity || runIfVisible());
    reload.current = () => void run();
    document.addEventListener("visibilitychange", onVisible);
    void run();
    return () => {
      ++round;
      clearTimeout(timer);
      reload.current = () => {};
      document.removeEventListener("visibilitychange", onVisible);
    };
  }, [key]);
  const { data, gap, error }: typeof state = state.key === key ? state : {};
  useShortfall(isOutage(error) ? error.message : gap);
  return { data, gap, error, reload: () => reload.current() };
}

export function useGet<T>(url: string | null, pause?: number): Loaded<T> {
  return usePoll<T>(url, (read) => read<T>(url ?? ""), pause);
}

/**
 * Reports missing lanes on a page that shows only the node's own copy of something. Such an answer
 * does not say that the node is cut off. The rules are a cheap list that does.
 */
export function useLaneCheck(): Loaded<unknown> {
  return useGet(path("rules"));
}

export interface Action {
  busy: boolean;
  error?: Error;
  /** Does nothing while earlier work runs. */
  run: (work: () => Promise<unknown>) => void;
  /** Forgets the error. */
  clear: () => void;
}

let actionEndedAt = -Infinity;

/** Returns true while the page draws the outcome of an action. */
export function hasActionJustEnded(): boolean {
  return performance.now() - actionEndedAt < 1000;
}

export function useAction(): Action {
  const [state, setState] = useState<{ busy: boolean; error?: Error }>({ busy: false });
  const isRunning = useRef(false);
  const run = async (work: () => Promise<unknown>) => {
    if (isRunning.current) return;
    isRunning.current = true;
    setState({ busy: true });
    try {
      await work();
      setState({ busy: false });
    } catch (thrown) {
      setState({ busy: false, error: asError(thrown) });
    }
    actionEndedAt = performance.now();
    isRunning.current = false;
  };
  const clear = useCallback(() => setState(({ busy }) => ({ busy })), []);
  return { ...state, clear, run: (work) => void run(work) };
}

/** The text fields of a form. Spread bind("name") into an input. */
export interface Fields<T> {
  values: T;
  set: (change: Partial<T>) => void;
  bind: (name: keyof T & string) => {
    name: string;
    value: string;
    onInput: (event: Event) => void;
  };
}

export function fieldsOf<T extends Record<string, string>>([values, setValues]: [
  T,
  (change: (old: T) => T) => void,
]): Fields<T> {
  const set = (change: Partial<T>) => setValues((old) => ({ ...old, ...change }));
  const bind = (name: keyof T & string) => ({
    name,
    value: values[name] as string,
    onInput: (event: Event) =>
      set({ [name]: (event.currentTarget as HTMLInputElement).value } as Partial<T>),
  });
  return { values, set, bind };
}

/** For secrets and confirmations, which must not outlast their form. */
export function useFields<T extends Record<string, string>>(initial: T): Fields<T> {
  return fieldsOf(useState(initial));
}

/** The input returns with its page, unless `initial` has changed meanwhile. */
export function useDraft<T extends Record<string, string>>(initial: T): Fields<T> {
  const [key] = useState(() => JSON.stringify(initial));
  return fieldsOf(useRemembered(key, initial));
}

/** Follows `text` once it has stopped changing. */
export function useSettled(text: string, ms = 200): string {
  const [settled, setSettled] = useState(text);
  useEffect(() => {
    const timer = setTimeout(() => setSettled(text), ms);
    return () => clearTimeout(timer);
  }, [text, ms]);
  return settled;
}

/** A row that has just taken another's place must not get the click that was meant for that one. */
export function useHasMoved(keys: string[] = []): (row: number) => boolean {
  const seen = JSON.parse(useSettled(JSON.stringify(keys), 1000)) as string[];
  return (row) => row < seen.length && seen[row] !== keys[row];
}
