// broker/api/history/device_scan.cpp
#include "broker/api/history/device_scan.hpp"

#include "broker/api/call/ask.hpp"
#include "broker/rules/stream_note.hpp"
#include "broker/shard/shard_core.hpp"
#include "storage/base/byte_reader.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {
namespace {

// Returns `timed_out` if only the step has ended.
Result<ScanProgress> scan_device_step(const storage::KvStore& store, const DeviceScan& scan,
                                      const DeviceRecordVisitor& visit) {
  using End = ScanProgress::End;
  const auto deadline = std::chrono::steady_clock::now() + Millis{5};
  const LaneId lane = cluster::lane_of(scan.device);
  const std::uint64_t first =
      std::max(scan.first, scan.next != 0 ? scan.next : scan.start.find(store, scan.stream));
  if (first >= scan.end) return ScanProgress{End::complete, scan.end};
  const auto rows =
      store.scan(storage::Family::stream, storage::stream_key(lane, scan.stream, first),
                 storage::stream_key(lane, scan.stream, scan.end));
  storage::MessageView message;
  for (storage::StreamRow row; rows->valid(); rows->next()) {
    const std::uint64_t offset =
        ByteReader{rows->key().substr(rows->key().size() - sizeof first)}.u64();
    const bool is_wanted = storage::decode_row(rows->value(), row) && row.key == scan.device &&
                           static_cast<StreamNote>(row.note) != StreamNote::redriven &&
                           row.message && storage::decode_message(*row.message, message);
    if (is_wanted && !visit(row, message)) return ScanProgress{End::stopped, offset};
    if (std::chrono::steady_clock::now() >= deadline)
      return ScanProgress{End::timed_out, offset + 1};
  }
  if (const auto status = rows->status(); !status) return status.error();
  return ScanProgress{End::complete, scan.end};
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
  if (known.end_of(device) <= known.first()) return std::nullopt;
  return DeviceScan{Bytes{device}, Bytes{stream},
                    StreamStart{lane.lane(), known, since - std::min(since, clock_skew)},
                    known.first(), known.end_of(device)};
}

// NOLINTBEGIN(performance-unnecessary-value-param): a coroutine.
awaitable<Result<ScanProgress>> scan_device(Control* control, DeviceScan scan,
                                            DeviceRecordVisitor visit, Patience patience) {
  while (true) {
    std::function<Result<ScanProgress>(const storage::KvStore&)> step =
        [scan, visit](const storage::KvStore& store) {
          return scan_device_step(store, scan, visit);
        };
    auto reading = ask_store<Result<ScanProgress>>(control, std::move(step));
    Result<ScanProgress> progress = co_await std::move(reading);
    if (!progress || progress->end != ScanProgress::End::timed_out || patience.over())
      co_return progress;
    scan.next = progress->next;
  }
}
// NOLINTEND(performance-unnecessary-value-param)

}  // namespace naru::broker
