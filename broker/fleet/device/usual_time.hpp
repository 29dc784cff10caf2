// broker/fleet/device/usual_time.hpp
//
// Reads the usual time fields from values that are already flattened. Pure functions. Any thread.
#pragma once

#include <algorithm>

#include "broker/fleet/device/state_section.hpp"
#include "broker/rules/usual_time.hpp"

namespace naru::broker {

// Returns 0 unless the field has a plausible time. A value of a state is judged by its own time,
// and a value of a report by the report's arrival, `local.near`. The result is after neither.
inline WallMillis time_in_field(const StateLeaves& values, BytesView name, LocalTime local) {
  const auto leaf = std::ranges::find(values, Bytes{name} + '\0', &StateLeaf::path);
  if (leaf == values.end() || leaf->value.empty()) return 0;
  if (leaf->at != 0) local.near = static_cast<std::int64_t>(leaf->at);
  const auto time = plausible_time({kind_of_json(leaf->value[0]), leaf->value}, local);
  return time ? Evidence::of_stated_time(*time, static_cast<WallMillis>(local.near)).measured_at
              : 0;
}

// Returns the first time that time_in_field() finds among the usual fields, or 0.
inline WallMillis stated_time(const StateLeaves& values, WallMillis arrival,
                              const TimeZone* zone = nullptr) {
  for (const BytesView name : usual_time_names) {
    const WallMillis time = time_in_field(values, name, {zone, static_cast<std::int64_t>(arrival)});
    if (time != 0) return time;
  }
  return 0;
}

// An update is dated by its arrival, whatever time it states. But a client library queues updates
// while it is offline, and does not mark them, so an earlier time disproves that the update is
// live.
inline Evidence evidence_of_stated_update(const Evidence& of_request, WallMillis stated,
                                          WallMillis now) {
  return stated != 0 && stated + clock_tolerance < now ? Evidence{} : of_request;
}

}  // namespace naru::broker
