// Fills a TopicTree from the retained messages and the live events, and reconnects.
import { useEffect, useMemo, useState } from "preact/hooks";
import { ApiError, events, get, path } from "../../api/client";
import { asError } from "../../api/hooks";
import type { Payload } from "../../api/types";
import { type Message, TOPICS_MAX, TopicTree } from "./tree";

interface Activity {
  at: number;
  skipped: number;
  topics: (Omit<Message, "at"> & { count: number })[];
}

interface RetainedPage {
  retained: (Payload & { topic: string; payload_bytes: number; received_at: number })[];
  next: string | null;
}

async function loadRetained(tree: TopicTree, filter: string, signal: AbortSignal): Promise<void> {
  let after: string | null = "";
  for (let loaded = 0; after !== null && loaded <= TOPICS_MAX && !signal.aborted;) {
    const page: RetainedPage = await get(
      path("retained", { filter, after, payloads: true, limit: 1000 }),
    );
    for (const each of page.retained) {
      tree.add({ ...each, at: each.received_at, retain: true, truncated: false }, 0);
    }
    loaded += page.retained.length;
    after = page.next;
  }
  if (!signal.aborted) tree.isLoaded = true;
}

export interface Watch {
  tree: TopicTree;
  isLive: boolean;
  error?: Error;
}

export function useWatch(filter: string, isPaused: boolean): Watch {
  // eslint-disable-next-line react-hooks/exhaustive-deps -- A new filter needs a new tree.
  const tree = useMemo(() => new TopicTree(), [filter]);
  const [state, setState] = useState<Omit<Watch, "tree">>({ isLive: false });
  useEffect(() => {
    setState({ isLive: false });
    if (isPaused) return;
    const leaving = new AbortController();
    const { signal } = leaving;
    let timer = 0;
    const watch = async () => {
      let error: Error | undefined;
      try {
        for await (const activity of events<Activity>(path("topics", { filter }), signal)) {
          if (activity === null) await loadRetained(tree, filter, signal);
          for (const each of activity?.topics ?? [])
            tree.add({ ...each, at: activity?.at ?? 0 }, each.count);
          tree.skipped += activity?.skipped ?? 0;
          if (!signal.aborted) setState({ isLive: true });
        }
      } catch (thrown) {
        if (thrown instanceof ApiError && thrown.status !== 0) error = asError(thrown);
      }
      if (signal.aborted) return;
      tree.isLoaded = false;
      setState({ isLive: false, error });
      const isHopeless = error instanceof ApiError && error.status === 400;
      if (!isHopeless) timer = setTimeout(() => void watch(), 2000);
    };
    void watch();
    return () => {
      leaving.abort("left");
      clearTimeout(timer);
    };
  }, [tree, filter, isPaused]);
  return { tree, ...state };
}
