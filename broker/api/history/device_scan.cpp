// broker/api/history/device_scan.cpp
#include "broker/api/history/device_scan.hpp"

#include "broker/calls/ask.hpp"
#include "broker/net/http/request_clock.hpp"
#include "broker/rules/stream_note.hpp"
#include "broker/shard/shard_core.hpp"
#include "storage/base/byte_reader.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {
namespace {

bool decode_original(const storage::StreamRow& row, storage::MessageView& message) {
  return static_cast<StreamNote>(row.note) != StreamNote::redriven && row.message &&
         storage::decode_message(*row.message, message);
}

// Returns true if the lane still has a record from before the range. A trim deletes the oldest.
bool retains_earlier_record(const storage::KvStore& store, const DeviceScan& scan) {
  constexpr std::uint64_t rows_max = 256;  // Erased and redriven records prove nothing.
  const LaneId lane = cluster::lane_of(scan.device);
  const auto rows =
      store.scan(storage::Family::stream, storage::stream_key(lane, scan.stream, scan.first),
                 storage::stream_key(lane, scan.stream, scan.first + rows_max));
  storage::MessageView message;
  for (storage::StreamRow row; rows->valid(); rows->next()) {
    if (storage::decode_row(rows->value(), row) && decode_original(row, message))
      return message.stamp.received_at < scan.since;
  }
  return false;
}

// Returns `timed_out` if only the step has ended.
Result<ScanProgress> scan_device_step(const storage::KvStore& store, const DeviceScan& scan,
                                      const DeviceRecordVisitor& visit) {
  using End = ScanProgress::End;
  const auto deadline = RequestClock::of_thread().now() + Millis{5};
  const LaneId lane = cluster::lane_of(scan.device);
  const std::uint64_t first =
      std::max(scan.first, scan.next != 0 ? scan.next : scan.start.find(store, scan.stream));
  ScanProgress progress{End::complete, scan.end,
                        scan.may_be_trimmed && !retains_earlier_record(store, scan)};
  const auto end_at = [&progress](End end, std::uint64_t next) {
    progress.end = end;
    progress.next = next;
    return progress;
  };
  if (first >= scan.end) return progress;
  const auto rows =
      store.scan(storage::Family::stream, storage::stream_key(lane, scan.stream, first),
                 storage::stream_key(lane, scan.stream, scan.end));
  storage::MessageView message;
  for (storage::StreamRow row; rows->valid(); rows->next()) {
    const std::uint64_t offset =
        ByteReader{rows->key().substr(rows->key().size() - sizeof first)}.u64();
    const bool is_wanted = storage::decode_row(rows->value(), row) && row.key == scan.device &&
                           decode_original(row, message);
    if (rows->value().empty()) progress.has_passed_erased = true;
    if (is_wanted && row.sequence == 1) progress.may_be_trimmed = false;  // Its very first record.
    if (scan.until != UINT64_MAX && (is_wanted || decode_original(row, message)) &&
        message.stamp.received_at > scan.until)
      return end_at(End::stopped, offset);
    if (is_wanted && !visit(row, message)) return end_at(End::stopped, offset);
    if (RequestClock::of_thread().now() >= deadline) return end_at(End::timed_out, offset + 1);
  }
  if (const auto status = rows->status(); !status) return status.error();
  return progress;
}

}  // namespace

std::optional<DeviceScan> plan_device_scan(ShardCore& core, BytesView device, BytesView stream,
                                           WallMillis since) {
  // An event is stamped by the lane's leader, and its report by the device's node.
  constexpr WallMillis clock_skew = 60'000;
  const LaneState& lane = core.lanes().lane(cluster::lane_of(device));
  const auto found = lane.streams().find(stream);
  if (found == lane.streams().end()) return std::nullopt;
  const StreamLane& known = found->second;
  // Without records, only the last time mark dates the deleted ones. A restart loses it.
  constexpr WallMillis mark_error = 60'000;
  const WallMillis last_mark = known.records() == 0 ? known.received_at(known.end()) : 0;
  const bool may_be_trimmed =
      known.may_have_trimmed(device) && (last_mark == 0 || since <= last_mark + mark_error);
  if (known.end_of(device) <= known.first() && !may_be_trimmed) return std::nullopt;
  return DeviceScan{Bytes{device},
                    Bytes{stream},
                    StreamStart{lane.lane(), known, since - std::min(since, clock_skew)},
                    known.first(),
                    known.end_of(device),
                    0,
                    since,
                    may_be_trimmed};
}

// NOLINTBEGIN(performance-unnecessary-value-param): a coroutine.
awaitable<Result<ScanProgress>> scan_device(Control* control, DeviceScan scan,
                                            DeviceRecordVisitor visit, Patience patience) {
  for (bool has_passed_erased = false;;) {
    std::function<Result<ScanProgress>(const storage::KvStore&)> step =
        [scan, visit](const storage::KvStore& store) {
          return scan_device_step(store, scan, visit);
        };
    Result<ScanProgress> progress =
        co_await ask_store<Result<ScanProgress>>(control, std::move(step));
    if (!progress) co_return progress;
    has_passed_erased = progress->has_passed_erased |= has_passed_erased;
    if (progress->end != ScanProgress::End::timed_out || patience.over()) co_return progress;
    scan.next = progress->next;
    scan.may_be_trimmed = progress->may_be_trimmed;
  }
}
// NOLINTEND(performance-unnecessary-value-param)

}  // namespace naru::broker
