// broker/api/query/rewind_point.cpp
#include "broker/api/query/rewind_point.hpp"

#include <utility>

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

  // Redriven dead letters keep their old times, and would send a bisection past the point. So this
  // probes from the front, ignores a probe that is older than an earlier one, and stays one probe
  // behind.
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

}  // namespace

Result<RewindPoint> find_rewind_point(const storage::KvStore& store, BytesView stream,
                                      const SinkLane& lane, WallMillis time) {
  constexpr std::uint64_t scanned_records = 1024;
  RewindRange range{store, stream, lane};
  const Result<DatedOffset> first = range.scan(lane.first, 0);
  if (!first) return first.error();
  if (first->offset == lane.end) return RewindPoint{lane.end, std::nullopt};
  for (std::uint64_t before = UINT64_MAX;
       range.size() > scanned_records && range.size() < before;) {
    before = range.size();
    if (const auto narrowed = range.narrow(time); !narrowed) return narrowed.error();
  }
  const Result<DatedOffset> found = range.scan(range.begin, time);
  if (!found) return found.error();
  return RewindPoint{found->offset, first->received_at};
}

}  // namespace naru::broker
