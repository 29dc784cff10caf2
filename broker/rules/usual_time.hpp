// broker/rules/usual_time.hpp
//
// Reads the time that a report states in a field with a usual name. Pure functions. Any thread.
#pragma once

#include <array>
#include <optional>

#include "broker/text/json/json_scan.hpp"
#include "broker/text/time_text.hpp"

namespace naru::broker {

// The fields that date a report if no rule does, in the order of preference.
inline constexpr std::array<BytesView, 4> usual_time_names{"measured_at", "timestamp",
                                                           "timestamp_iso", "ts"};

// Returns the Unix milliseconds of a value that can be the time of a report which has arrived at
// `local.near`: from a year before that to a day after. No device buffers for longer, and no time
// zone is further ahead. Anything else is an uptime, a counter, or a clock that was never set.
std::optional<double> plausible_time(const JsonSpan& value, const LocalTime& local);

// Returns the first plausible time among the usual fields at the top level of the payload.
std::optional<double> find_usual_time(BytesView payload, const LocalTime& local);

}  // namespace naru::broker
