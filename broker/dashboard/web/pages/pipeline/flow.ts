// The rules, streams and sinks of the cluster, with the rates between two readings.
import { get, path } from "../../api/client";
import type { ClusterAnswer, Connector, Rule, Stream } from "../../api/types";

export interface Flow extends ClusterAnswer {
  at: number;
  rules: Rule[];
  streams: Stream[];
  sinks: Connector[];
  sources: Connector[];
  /** Both by "rule NAME", "sink NAME" and "source NAME". Rates are per second. */
  counts: Map<string, number>;
  rates: Map<string, number>;
}

export async function loadFlow(previous?: Flow): Promise<Flow> {
  const [{ rules, missing }, { streams }, { sinks, sources }] = await Promise.all([
    get<Pick<Flow, "rules" | "missing">>(path("rules")),
    get<Pick<Flow, "streams">>(path("streams")),
    get<Pick<Flow, "sinks" | "sources">>(path("sinks")),
  ]);
  const at = performance.now();
  const counts = new Map([
    ...rules.map(({ name, taken }) => [`rule ${name}`, taken] as const),
    ...sinks.map(({ name, delivered = 0 }) => [`sink ${name}`, delivered] as const),
    ...sources.map(({ name, published = 0 }) => [`source ${name}`, published] as const),
  ]);
  const rates = new Map<string, number>();
  // The counts jump when a node leaves or returns, and start again at a restart.
  if (previous && String(previous.missing) === String(missing)) {
    for (const [key, now] of counts) {
      const before = previous.counts.get(key) ?? Infinity;
      if (now >= before) rates.set(key, (1000 * (now - before)) / (at - previous.at));
    }
  }
  return { at, rules, streams, sinks, sources, missing, counts, rates };
}
