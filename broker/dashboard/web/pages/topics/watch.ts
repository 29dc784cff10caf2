// Fills a TopicTree from the retained messages and the live events, and reconnects.
import { useEffect, useMemo, useState } from "preact/hooks";
import { ApiError, events, get, path } from "../../api/client";
import { asError } from "../../api/hooks";
import type { Schema } from "../../api/types";
import { type Message, TOPICS_MAX, TopicTree } from "./tree";

async function loadRetained(filter: string, signal: AbortSignal): Promise<Message[]> {
  const messages: Message[] = [];
  let after: string | null | undefined;
  do {
    signal.throwIfAborted();
    const page = await get<Schema<"RetainedPage">>(
      path("retained", { filter, after, payloads: true, limit: 1000 }),
    );
    for (const each of page.retained) {
      messages.push({ ...each, at: each.received_at, retain: true, truncated: false });
    }
    after = page.next;
  } while (after && messages.length <= TOPICS_MAX);
  signal.throwIfAborted();
  return messages;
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
      tree.isLoaded = false;
      try {
        const url = path("topics", { filter });
        for await (const event of events<Schema<"TopicsEvent">>(url, signal)) {
          // Events wait in the response while the retained messages load, so none is missed.
          if (event) tree.addLive(event);
          else tree.setRetained(await loadRetained(filter, signal));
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
