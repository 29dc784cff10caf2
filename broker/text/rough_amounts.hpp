// broker/text/rough_amounts.hpp
//
// Estimates in the form in which a sentence of the status gives them.
//
// Pure functions.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>

namespace naru::broker {

// Returns "40 s", "12 min", "5 h" or "3 days", rounded down.
inline std::string rough_duration(std::chrono::seconds time) {
  constexpr std::int64_t minute = 60, hour = 60 * minute, day = 24 * hour;
  const std::int64_t seconds = time.count();
  if (seconds < 2 * minute) return std::to_string(seconds) + " s";
  if (seconds < 2 * hour) return std::to_string(seconds / minute) + " min";
  if (seconds < 2 * day) return std::to_string(seconds / hour) + " h";
  return std::to_string(seconds / day) + " days";
}

// Completes "the retention of stream NAME". `left` is 0 once the record is due for deletion.
inline std::string describe_retention_in(std::chrono::seconds left) {
  if (left.count() == 0) return " has reached the sink's oldest record";
  return " reaches the sink's oldest record in about " + rough_duration(left);
}

}  // namespace naru::broker
