// A link to a device's records in the stream that stores its messages.
import type { VNode } from "preact";
import { get, getOrNull, path } from "../../api/client";
import { usePoll } from "../../api/hooks";
import type { Narrowed, RecordPage, Rule, Schema } from "../../api/types";
import { href } from "../../router";

/** As in the history, a stream comes first if its rule shares a topic with a rule for the state. */
function streamsOf(rules: Rule[]): string[] {
  const topics = rules.filter(({ to }) => to === "$state").flatMap(({ from }) => from);
  const feedsState = ({ from }: Rule) => Number(from.some((topic) => topics.includes(topic)));
  const sorted = rules.toSorted((a, b) => feedsState(b) - feedsState(a));
  return [...new Set(sorted.map(({ to }) => to).filter((to) => !to.startsWith("$")))];
}

/** Returns null if no rule's stream has a record with the id as its key. */
async function findStream(id: string): Promise<string | null> {
  const { rules } = await get<Narrowed<Schema<"Rules">, { rules: Rule[] }>>(path("rules"));
  let undecided: string | null = null;
  for (const stream of streamsOf(rules)) {
    const query = { key: id, from: "earliest", limit: 1 };
    const page = await getOrNull<RecordPage>(path(["streams", stream, "records"], query));
    if (page?.records.length) return stream;
    if (page?.more) undecided ??= stream;
  }
  return undecided;
}

export function RawMessages({ id }: { id: string }): VNode | null {
  const { data: stream } = usePoll<string | null>(
    id,
    () => findStream(id),
    (found) => (found ? 60_000 : 10_000),
  );
  if (stream === undefined) return null;
  if (stream === null) return <small>No stream has raw messages with this id</small>;
  return (
    <a class="button" href={`${href("streams", stream)}?key=${encodeURIComponent(id)}`}>
      Raw messages
    </a>
  );
}
