// Runs one trace of a client at a time, and collects its lines.
import { useEffect, useState } from "preact/hooks";
import { callQuietly, isOutage, path, token } from "../../api/client";
import { asError } from "../../api/hooks";
import type { Schema } from "../../api/types";

export const LINES_MAX = 500;
const PAUSE_MS = 300;
const RETRY_MS = 2000;

export type TraceLine = Schema<"TraceLine">;
type TracePage = Schema<"TracePage">;

export interface TraceLog {
  /** The newest LINES_MAX, oldest first. */
  lines: TraceLine[];
  /** Counts all lines that were received. */
  total: number;
  /** 0 once the trace has ended. */
  remaining_ms: number;
  /** The reasons why lines may be missing. */
  gaps: string[];
  /** Set if the trace could not start or continue. */
  error?: Error;
}

/** Each new object starts a trace. */
export interface TraceRequest {
  duration_s: number;
  payload_bytes: number;
  /** Abort it to stop the trace. The last lines still arrive. */
  stopper: AbortController;
}

function withGaps(log: TraceLog, gaps: string[]): TraceLog {
  return { ...log, gaps: [...new Set([...log.gaps, ...gaps])] };
}

function withPage(log: TraceLog, { lines, remaining_ms, missing_names = [] }: TracePage): TraceLog {
  return withGaps(
    {
      ...log,
      lines: [...log.lines, ...lines].slice(-LINES_MAX),
      total: log.total + lines.length,
      remaining_ms,
    },
    missing_names.map((name) => `Node ${name} did not respond, so its lines may be missing.`),
  );
}

/** The request outlasts the tab. Without it, the broker keeps the trace until its lease ends. */
function stopOnUnload(url: string): void {
  const headers = { Authorization: `Bearer ${token.value}` };
  fetch(url, { method: "DELETE", headers, keepalive: true }).catch(() => {});
}

/** Unlike usePoll(), it goes on in a hidden tab, because the broker deletes an unread trace. */
async function runTrace(id: string, request: TraceRequest, show: (log: TraceLog) => void) {
  const { stopper, ...query } = request;
  let log: TraceLog = { lines: [], total: 0, remaining_ms: 0, gaps: [] };
  const ended = new AbortController();
  try {
    const first = await callQuietly<TracePage>("POST", path(["clients", id, "traces"], query));
    const url = path(["clients", id, "traces", first.id]);
    addEventListener("pagehide", () => stopOnUnload(url), { signal: ended.signal });
    log = withPage(log, first);
    for (let pause = 0; log.remaining_ms > 0;) {
      show(log);
      await new Promise((resume) => setTimeout(resume, pause));
      const isStopping = stopper.signal.aborted;
      try {
        log = withPage(log, await callQuietly<TracePage>(isStopping ? "DELETE" : "GET", url));
        pause = PAUSE_MS;
      } catch (thrown) {
        if (isStopping || !isOutage(asError(thrown))) throw thrown;
        log = withGaps(log, ["A read of the trace has failed, so lines may be missing."]);
        pause = RETRY_MS;
      }
    }
    show(log);
  } catch (thrown) {
    show({ ...log, remaining_ms: 0, error: asError(thrown) });
  }
  ended.abort();
}

/** Returns undefined until the broker has answered the request. Leaving the page stops the trace. */
export function useTrace(id: string, request?: TraceRequest): TraceLog | undefined {
  const [state, setState] = useState<{ request: TraceRequest; log: TraceLog }>();
  useEffect(() => {
    if (!request) return;
    void runTrace(id, request, (log) => setState({ request, log }));
    return () => request.stopper.abort();
  }, [id, request]);
  return state?.request === request ? state?.log : undefined;
}
