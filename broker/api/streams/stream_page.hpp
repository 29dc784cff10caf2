// broker/api/streams/stream_page.hpp
//
// Reads one page of a stream from the store: the lanes' logs merged by the time of receipt, so
// that people read them as they came. Within a lane, and so for each key, offsets only ascend.
//
// An envelope (broker/rules/expansion.hpp) is told as its parts, and a page does not end inside
// one: it ends behind it, with more records than its limit where it must. So no part is lost or
// repeated.
//
// Edge of the reader thread: calls KvStore, nothing else. Owns nothing.
// Bounded by: PageRequest::limit records, page_bytes_max of JSON (one stored record at least), and
//             page_rows_max rows looked at, so that the reader thread has time for others.
#pragma once

#include <optional>
#include <vector>

#include "broker/api/streams/stream_cursor.hpp"
#include "broker/calls/lane_calls.hpp"
#include "broker/net/http/json_text.hpp"
#include "broker/stream/offset_gaps.hpp"
#include "storage/base/clock.hpp"
#include "storage/kv/kv_store.hpp"
#include "storage/tables/records.hpp"

namespace naru::broker {

inline constexpr std::size_t page_bytes_max = 3u << 20;  // So that it can be passed on.
inline constexpr std::size_t page_rows_max = 20'000;

// What a lane has of a stream at one moment, all of it committed.
struct LaneSpan {
  std::uint64_t first = 1;
  std::uint64_t end = 1;    // One behind the newest.
  std::uint64_t since = 1;  // Where to begin for the time that was asked for.
  OffsetGaps gaps{};
};
// Its node does not answer: a reader stays where it is.
inline const LaneSpan not_known{0, 0, 0};
using StreamSpans = std::array<LaneSpan, cluster::lane_count>;

// The cursor with every lane inside its span: what is gone is skipped; and an offset the lane
// never came to belongs to a store that was lost, so all that there is now is new.
StreamCursor clamp(const StreamCursor& cursor, const StreamSpans& spans);
void end_at(const StreamCursor& until, StreamSpans& spans);
std::uint64_t records_behind(const StreamCursor& cursor, const StreamSpans& spans);
// Which were removed before a reader came to them.
std::uint64_t records_lost(const StreamCursor& cursor, const StreamSpans& spans);

struct PageRequest {
  Bytes stream;
  StreamCursor from;
  StreamSpans spans;
  WallMillis since = 0;  // Records received before do not count.
  std::size_t limit = 100;
  std::optional<StreamCursor> until = {};  // Nothing from there on counts.
  bool with_messages = false;              // As they are stored, to put them through a rule again.
  Bytes key = {};                          // If not empty, only the records with this key count.
  // Each lane ends before its first record that was received later, and the cursor stays there.
  WallMillis to = UINT64_MAX;
  bool hides_audit = false;  // Set if audit records must be left out; await_page() does that.
};

struct Page {
  std::vector<Bytes> records;  // JSON texts.
  StreamCursor next;
  bool more = false;  // There is something between `next` and the spans' ends.
  std::optional<Error> failure;
  std::uint64_t lost = 0;  // Records in front of these, which were removed before they were read.
  LaneGaps gaps{};         // Set by await_page().
};

// REQUIRES: request.from is inside the spans.
Page read_page(const storage::KvStore& store, const PageRequest& request);

struct RecordPlace {
  BytesView stream;
  cluster::LaneId lane = 0;
  std::uint64_t offset = 0;
  std::size_t part = 1, parts = 1;  // Of an envelope.
};
// Nothing where its message is not one this release can read.
std::optional<Json> record_json(const RecordPlace& place, const storage::StreamRow& row);

}  // namespace naru::broker
