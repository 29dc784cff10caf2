// broker/api/history/device_scan.hpp
//
// Reads one device's records of a stream, oldest first. The lane's shard only says where they are.
// The reader thread reads them in short steps, so that other reads get their turn.
//
// A coroutine on shard 0. It holds one record at a time, and ends with the caller's patience.
#pragma once

#include "broker/calls/call.hpp"
#include "broker/calls/control.hpp"
#include "broker/services/streams/stream_start.hpp"

namespace naru::broker {

inline constexpr std::uint64_t device_scan_seconds = 20;

struct DeviceScan {
  Bytes device, stream;
  StreamStart start;
  std::uint64_t first = 0;  // The oldest retained offset.
  std::uint64_t end = 0;    // After the device's newest record.
  std::uint64_t next = 0;   // The offset to read next, or 0 to begin at `start`.
  WallMillis since = 0;
  bool may_be_trimmed = false;    // Cleared once it is certain that no trim has cut the range.
  WallMillis until = UINT64_MAX;  // The scan ends at a later record of any device.

  bool has_records() const { return first < end; }
};

// Covers the records that can have been measured at `since` or later. Returns nothing if the stream
// has none of the device, and has lost none. Call it on the shard of the device's lane.
std::optional<DeviceScan> plan_device_scan(ShardCore& core, BytesView device, BytesView stream,
                                           WallMillis since);

struct ScanProgress {
  enum class End : std::uint8_t { complete, stopped, timed_out };
  End end = End::timed_out;
  std::uint64_t next = 0;          // The first offset that was not consumed.
  bool may_be_trimmed = false;     // As in DeviceScan.
  bool has_passed_erased = false;  // Set by an erased record of any device.
};

// Is copied for each step, and runs on the reader thread. Returns false to stop at this record.
using DeviceRecordVisitor =
    std::function<bool(const storage::StreamRow&, const storage::MessageView&)>;

awaitable<Result<ScanProgress>> scan_device(Control* control, DeviceScan scan,
                                            DeviceRecordVisitor visit, Patience patience);

}  // namespace naru::broker
