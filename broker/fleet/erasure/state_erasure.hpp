// broker/fleet/erasure/state_erasure.hpp
//
// Erases a range of time from a state or a shadow. A pure function. Any thread.
#pragma once

#include <set>

#include "broker/fleet/device/device_state.hpp"
#include "broker/fleet/erasure/erasure_report.hpp"
#include "storage/tables/erasure_rows.hpp"

namespace naru::broker {

// The times of the values that a range covers.
struct ErasedTimes {
  storage::ErasureScope scope;
  // When covered records arrived after the range. A rule without `time` dates their values so.
  std::set<WallMillis> late_arrivals{};

  bool contains(WallMillis at) const { return scope.contains(at) || late_arrivals.contains(at); }
};

// Removes the values of the range, but leaves the delta as it is: a new delta would make the device
// act on an old request. Returns false if it has removed nothing.
//
//   a value of the range                             is
//   reported, and equal to no desired value          removed
//   desired, and reported as well                    removed
//   desired, and still in the delta                  left
//   reported, and equal to a desired one that stays  left
bool erase_state_values(DeviceState& state, const ErasedTimes& times, ErasureReport& report);

}  // namespace naru::broker
