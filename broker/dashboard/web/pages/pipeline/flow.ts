// The rules, streams and sinks of the cluster, with the rates between two readings.
import { gapOf, path } from "../../api/client";
import type { Read } from "../../api/hooks";
import type { Narrowed, Rule, Schema, Sink, Stream } from "../../api/types";

export type Rules = Narrowed<Schema<"Rules">, { rules: Rule[] }>;

export interface Flow {
  /** What the answers lacked, for comparison with the next reading. */
  gaps: string;
  at: number;
  rules: Rule[];
  streams: Stream[];
  sinks: Sink[];
  sources: Schema<"Source">[];
  /** Both by "rule NAME", "sink NAME" and "source NAME". Rates are per second. */
  counts: Map<string, number>;
  rates: Map<string, number>;
}

export async function loadFlow(read: Read, previous?: Flow): Promise<Flow> {
  const answers = await Promise.all([
    read<Rules>(path("rules")),
    read<Schema<"Streams">>(path("streams")),
    read<Schema<"Sinks">>(path("sinks")),
  ]);
  const [{ rules }, { streams }, { sinks, sources }] = answers;
  const gaps = answers.map(gapOf).join();
  const at = performance.now();
  const counts = new Map([
    ...rules.map(({ name, taken }) => [`rule ${name}`, taken] as const),
    ...sinks.map(({ name, delivered }) => [`sink ${name}`, delivered] as const),
    ...sources.map(({ name, published }) => [`source ${name}`, published] as const),
  ]);
  const rates = new Map<string, number>();
  // The counts jump when a node leaves or returns, and start again at a restart.
  if (previous?.gaps === gaps) {
    for (const [key, now] of counts) {
      const before = previous.counts.get(key) ?? Infinity;
      if (now >= before) rates.set(key, (1000 * (now - before)) / (at - previous.at));
    }
  }
  return { at, rules, streams, sinks, sources, gaps, counts, rates };
}
