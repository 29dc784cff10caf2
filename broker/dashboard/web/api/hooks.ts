// Loading and changing things from a component.
import { useCallback, useEffect, useRef, useState } from "preact/hooks";
import { get } from "./client";

export interface Loaded<T> {
  /** The last result. It stays while later attempts fail. */
  data?: T;
  error?: Error;
  reload: () => void;
}

export function asError(thrown: unknown): Error {
  return thrown instanceof Error ? thrown : new Error(String(thrown));
}

/**
 * Calls `load` with its last result again and again, while the tab is visible. A new `key` starts
 * over, and null loads nothing. `pause` is in milliseconds.
 */
export function usePoll<T>(
  key: string | null,
  load: (previous?: T) => Promise<T>,
  pause: number | ((data: T) => number) = 2000,
): Loaded<T> {
  const [state, setState] = useState<{ key?: string; data?: T; error?: Error }>({});
  const latest = useRef({ load, pause });
  latest.current = { load, pause };
  const reload = useRef(() => {});
  useEffect(() => {
    if (key === null) return;
    let data: T | undefined;
    let timer = 0;
    let round = 0; // A result of an earlier round is stale.
    const run = async () => {
      const own = ++round;
      clearTimeout(timer);
      let error: Error | undefined;
      const result = await latest.current.load(data).catch((thrown: unknown) => {
        error = asError(thrown);
        return data;
      });
      if (own !== round) return;
      data = result;
      setState({ key, data, error });
      const wanted = latest.current.pause;
      const wait = typeof wanted === "number" ? wanted : data === undefined ? 2000 : wanted(data);
      if (error || wait !== Infinity) timer = setTimeout(runIfVisible, error ? 2000 : wait);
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
  const { data, error } = state.key === key ? state : { data: undefined, error: undefined };
  return { data, error, reload: () => reload.current() };
}

export function useGet<T>(url: string | null, pause?: number): Loaded<T> {
  return usePoll<T>(url, () => get<T>(url ?? ""), pause);
}

export interface Action {
  busy: boolean;
  error?: Error;
  /** Does nothing while earlier work runs. */
  run: (work: () => Promise<unknown>) => void;
  /** Forgets the error. */
  clear: () => void;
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
    isRunning.current = false;
  };
  const clear = useCallback(() => setState(({ busy }) => ({ busy })), []);
  return { ...state, clear, run: (work) => void run(work) };
}

/** The text fields of a form. Spread bind("name") into an input. */
export function useFields<T extends Record<string, string>>(
  initial: T,
): {
  values: T;
  set: (change: Partial<T>) => void;
  bind: (name: keyof T) => { value: string; onInput: (event: Event) => void };
} {
  const [values, setValues] = useState(initial);
  const set = (change: Partial<T>) => setValues((old) => ({ ...old, ...change }));
  const bind = (name: keyof T) => ({
    value: values[name] as string,
    onInput: (event: Event) =>
      set({ [name]: (event.currentTarget as HTMLInputElement).value } as Partial<T>),
  });
  return { values, set, bind };
}

/** Follows `text` once it has stopped changing. */
export function useSettled(text: string): string {
  const [settled, setSettled] = useState(text);
  useEffect(() => {
    const timer = setTimeout(() => setSettled(text), 200);
    return () => clearTimeout(timer);
  }, [text]);
  return settled;
}
