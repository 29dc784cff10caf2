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

// Returns "900 KiB", "55 MiB" or "12 GiB", rounded up.
inline std::string rough_size(std::uint64_t bytes) {
  constexpr std::uint64_t kib = 1024, mib = kib * kib, gib = kib * mib;
  if (bytes < 10 * mib) return std::to_string((bytes + kib - 1) / kib) + " KiB";
  if (bytes < 10 * gib) return std::to_string((bytes + mib - 1) / mib) + " MiB";
  return std::to_string((bytes + gib - 1) / gib) + " GiB";
}

}  // namespace naru::broker
