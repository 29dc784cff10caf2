// Reads a stream backwards. The API reads only forwards, so this searches for a time from which a
// forward read ends soon after it has filled a page.
import { path } from "../../api/client";
import type { Read } from "../../api/hooks";
import type { RecordPage, StreamRecord } from "../../api/types";

const PAGE = 50;
/** A read gives up after this many records of the range, and the search tries a later time. */
const READ_MAX = 250;
/** Records of different keys can overtake each other, so a read goes this far beyond its range. */
const OVERSHOOT = 100;

export type Place = Pick<StreamRecord, "received_at" | "lane" | "offset" | "part">;

export interface Range {
  stream: string;
  key: string;
  /** Unix milliseconds, inclusive. 0 and Infinity leave the range open. */
  from: number;
  to: number;
  /** Only the records that are older than this one count. */
  before?: Place;
}

export interface Newest {
  /** Newest first. */
  records: StreamRecord[];
  /** The time of the record after the last of `records`. Absent if there is no older one. */
  olderAt?: number;
}

function newestFirst(a: Place, b: Place): number {
  const byPart = (b.part ?? 0) - (a.part ?? 0);
  return b.received_at - a.received_at || b.lane - a.lane || b.offset - a.offset || byPart;
}

/** Returns the range's first records from `since` on. `isComplete` is set if they are all. */
async function readSince(read: Read, range: Range, since: number, max = READ_MAX) {
  const { stream, key, to, before } = range;
  const found: StreamRecord[] = [];
  let beyond = 0;
  // Unlike a time, "earliest" is served while lanes are missing.
  let from = since === 0 ? "earliest" : String(since);
  for (;;) {
    const query = { key, from, limit: READ_MAX + OVERSHOOT };
    const page = await read<RecordPage>(path(["streams", stream, "records"], query));
    for (const record of page.records) {
      if (record.received_at > to || (before && newestFirst(record, before) <= 0)) ++beyond;
      else if (record.received_at >= since) found.push(record);
    }
    const isComplete = !page.more || page.cursor === from || beyond >= OVERSHOOT;
    if (isComplete || found.length > max) {
      found.sort(newestFirst);
      return { isComplete, records: found.slice(0, PAGE), olderAt: found[PAGE]?.received_at };
    }
    from = page.cursor;
  }
}

/** Returns the newest page of the range. The `previous` result for it shortens the search. */
export async function readNewest(read: Read, range: Range, previous?: Newest): Promise<Newest> {
  let page = await readSince(read, range, previous?.olderAt ?? range.from);
  if (previous?.olderAt && !page.olderAt) page = await readSince(read, range, range.from);
  if (page.isComplete) return page;
  // More than a page begins at `early`, and at most a page at `late`. The browser's clock is only
  // the first guess, because the broker's can differ.
  let early = page.olderAt ?? range.from;
  let to = Math.min(range.to, range.before?.received_at ?? Infinity);
  let late = to + 1;
  for (let step = 1000; late - early > 1; step *= 8) {
    const since =
      late === Infinity
        ? Math.max(Date.now() - 1000, early + step)
        : Math.max(late - step, Math.floor((early + late) / 2));
    page = await readSince(read, { ...range, to }, since);
    if (page.olderAt) {
      if (page.isComplete) return page;
      early = page.olderAt;
    } else {
      late = since;
      // Without a fixed end, a busy stream could grow faster than it is read.
      to = page.records[0]?.received_at ?? since - 1;
    }
  }
  // One millisecond has too many records, as after a large message was split.
  return readSince(read, { ...range, to }, early, Infinity);
}
