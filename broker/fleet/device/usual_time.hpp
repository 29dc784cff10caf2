// broker/fleet/device/usual_time.hpp
//
// Reads the usual time fields from values that are already flattened. Pure functions. Any thread.
#pragma once

#include <algorithm>

#include "broker/fleet/device/state_section.hpp"
#include "broker/rules/unix_time.hpp"
#include "broker/rules/usual_time.hpp"

namespace naru::broker {

// Returns 0 unless the field has a date. A smaller number is a counter or an uptime.
inline WallMillis time_in_field(const StateLeaves& values, BytesView name, const LocalTime& local) {
  constexpr double year_2000 = 946'684'800'000;
  const auto leaf = std::ranges::find(values, Bytes{name} + '\0', &StateLeaf::path);
  if (leaf == values.end() || leaf->value.empty()) return 0;
  Texts texts;
  const double time =
      unix_millis_of(value_of({kind_of_json(leaf->value[0]), leaf->value}, texts), local)
          .value_or(0);
  return time < year_2000
             ? 0
             : Evidence::of_stated_time(time, static_cast<WallMillis>(local.near)).measured_at;
}

inline WallMillis guess_time(const StateLeaves& values, const LocalTime& local) {
  for (const BytesView name : usual_time_names) {
    const WallMillis time = time_in_field(values, name, local);
    if (time != 0) return time;
  }
  return 0;
}

// Returns the first plausible time among the usual fields, or 0. A value of a state is judged by
// its own time, and a value of a report by the report's `arrival`. The result is after neither.
inline WallMillis stated_time(const StateLeaves& values, WallMillis arrival) {
  for (const BytesView name : usual_time_names) {
    const auto leaf = std::ranges::find(values, Bytes{name} + '\0', &StateLeaf::path);
    if (leaf == values.end() || leaf->value.empty()) continue;
    const WallMillis near = leaf->at != 0 ? leaf->at : arrival;
    const auto time = plausible_time({kind_of_json(leaf->value[0]), leaf->value},
                                     {nullptr, static_cast<std::int64_t>(near)});
    if (time) return Evidence::of_stated_time(*time, near).measured_at;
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
