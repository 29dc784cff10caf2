// broker/fleet/lane/erased_ranges.hpp
//
// ErasedRanges remembers the ranges of time that were erased of each device, so that a late upload
// cannot bring their data back. They are stored in the device's timeline row.
//
// No IO. Used on one shard. Owned by LaneFleet. It knows the latest 63 ranges of a device exactly,
// and of the older ones only the time that spans them all. A device that has nothing else is
// forgotten a year after its ranges, by the next erasure in its lane.
#pragma once

#include <set>
#include <span>

#include "broker/rules/measurement_times.hpp"
#include "broker/session/leader/device_rows.hpp"

namespace naru::broker {

using ErasedSpans = std::vector<MeasurementTimes::Span>;

class ErasedRanges {
 public:
  ErasedRanges(LaneContext& context, DeviceRows& rows) : context_(context), rows_(rows) {}

  void begin(const LaneState& lane) { devices_[lane.lane()].reset(); }
  // Remembers the part of the range that has passed.
  void add(LaneState& lane, BytesView device, MeasurementTimes::Span range, UnitDraft& unit);
  // Returns the ranges whose samples must not be stored. A device without any costs one look-up,
  // and none unless its lane has such a device.
  ErasedSpans of(LaneState& lane, BytesView device);

 private:
  using Devices = std::set<Bytes, std::less<>>;
  Devices& devices_of(const LaneState& lane);
  void forget_old(LaneState& lane, UnitDraft& unit);

  LaneContext& context_;
  DeviceRows& rows_;
  // At least the devices that have ranges. It is made from the rows when it is first needed.
  LaneLocal<std::optional<Devices>> devices_{context_.leading};
};

// Returns true if the table has the id only for the sake of its erased ranges.
bool has_only_erased_ranges(const DeviceTable& table, BytesView device);
// Adds the range, and merges only the oldest ranges if there are too many.
void add_erased_range(MeasurementTimes& erased, MeasurementTimes::Span range);
// Returns the spans that are not made of several ranges.
std::span<const MeasurementTimes::Span> exact_erased_ranges(const MeasurementTimes& erased);

}  // namespace naru::broker
