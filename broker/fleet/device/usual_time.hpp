// broker/fleet/device/usual_time.hpp
//
// Reads the time that a report states in a field with a usual name. Pure functions. Any thread.
#pragma once

#include <algorithm>
#include <array>

#include "broker/fleet/device/state_section.hpp"
#include "broker/rules/unix_time.hpp"

namespace naru::broker {

// The fields that date a record if no rule does, in the order of preference.
inline constexpr std::array<BytesView, 4> usual_time_names{"measured_at", "timestamp",
                                                           "timestamp_iso", "ts"};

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

}  // namespace naru::broker
