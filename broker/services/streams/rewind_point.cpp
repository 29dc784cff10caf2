// broker/services/streams/rewind_point.cpp
#include "broker/services/streams/rewind_point.hpp"

#include <algorithm>
#include <utility>

#include "broker/rules/stream_note.hpp"
#include "storage/base/byte_reader.hpp"
#include "storage/tables/message.hpp"
#include "storage/tables/schema.hpp"
#include "storage/tables/stream_records.hpp"

namespace naru::broker {
namespace {

struct DatedOffset {
  std::uint64_t offset = 0;
  WallMillis received_at = 0;
};

// The offsets in which the search goes on.
struct RewindRange {
  const storage::KvStore& store;
  BytesView stream;
  const SinkLane& lane;
  std::uint64_t begin = lane.first, end = lane.end;

  std::uint64_t size() const { return lane.gaps.count(begin, end); }

  // Returns the first record from `from` on that is not older than `time`, or else `end`.
  Result<DatedOffset> scan(std::uint64_t from, WallMillis time) const {
    const auto records =
        store.scan(storage::Family::stream, storage::stream_key(lane.lane, stream, from),
                   storage::stream_key(lane.lane, stream, end));
    for (storage::StreamRow row; records->valid(); records->next()) {
      if (!storage::decode_row(records->value(), row) || !row.message) continue;
      const storage::MessageRef message = storage::Message::decode(*row.message);
      if (!message || message->view().stamp.received_at < time) continue;
      ByteReader offset{records->key().substr(records->key().size() - sizeof(std::uint64_t))};
      return DatedOffset{offset.u64(), message->view().stamp.received_at};
    }
    if (const auto status = records->status(); !status) return status.error();
    return DatedOffset{end, UINT64_MAX};
  }

  // Marks from before format version 3 have no runs, and a redriven record would send a bisection
  // past the point. So this probes from the front, ignores a probe that is older than an earlier
  // one, and stays one probe behind.
  Result<void> narrow(WallMillis time) {
    constexpr std::uint64_t probes = 32;
    const std::uint64_t stride = size() / probes;
    DatedOffset newest{begin, 0};
    for (std::uint64_t at = begin; at < end; at = lane.gaps.advance(at, stride)) {
      const Result<DatedOffset> probe = scan(at, 0);
      if (!probe) return probe.error();
      if (probe->received_at >= time) {
        end = probe->offset;
        break;
      }
      if (probe->received_at >= newest.received_at) begin = std::exchange(newest, *probe).offset;
      at = probe->offset;  // Reads a run of erased records only once.
    }
    return {};
  }
};

// Returns an offset of a sorted range, before which all records are older than `time`.
Result<std::uint64_t> skip_older_records(RewindRange range, WallMillis time) {
  constexpr std::uint64_t scanned_records = 1024;
  time -= std::min(time, TimeRuns::error_max);
  for (std::uint64_t before = UINT64_MAX;
       range.size() > scanned_records && range.size() < before;) {
    before = range.size();
    if (const auto narrowed = range.narrow(time); !narrowed) return narrowed.error();
  }
  return range.begin;
}

}  // namespace

Result<RewindPoint> find_rewind_point(const storage::KvStore& store, BytesView stream,
                                      const SinkLane& lane, const TimeRuns& runs, WallMillis time) {
  RewindRange range{store, stream, lane};
  const Result<DatedOffset> first = range.scan(lane.first, 0);
  if (!first) return first.error();
  if (first->offset == lane.end) return RewindPoint{lane.end, std::nullopt};
  std::vector<storage::TimeRun> all = runs.closed();
  all.push_back({lane.end, UINT64_MAX, true});
  range.end = lane.first;
  for (const storage::TimeRun& run : all) {
    range.begin = range.end;
    range.end = std::clamp(run.end, range.begin, lane.end);
    if (range.size() == 0 || run.newest < time - std::min(time, TimeRuns::error_max)) continue;
    Result<std::uint64_t> from = range.begin;
    if (run.is_sorted) from = skip_older_records(range, time);
    if (!from) return from.error();
    const Result<DatedOffset> found = range.scan(*from, time);
    if (!found) return found.error();
    if (found->offset < range.end) return RewindPoint{found->offset, first->received_at};
  }
  return RewindPoint{lane.end, first->received_at};
}

Result<RewindPoint> include_redriven(const storage::KvStore& store, BytesView stream,
                                     const SinkLane& lane, RewindPoint point) {
  for (std::uint64_t offset = point.offset; offset > lane.first;) {
    offset = lane.gaps.previous(offset - 1);
    if (offset < lane.first) break;
    const auto stored =
        store.get(storage::Family::stream, storage::stream_key(lane.lane, stream, offset));
    if (!stored) return stored.error();
    const auto& value = *stored;
    storage::StreamRow row;
    if (!value || !storage::decode_row(*value, row) ||
        static_cast<StreamNote>(row.note) != StreamNote::redriven)
      break;
    point.offset = offset;
  }
  return point;
}

}  // namespace naru::broker
