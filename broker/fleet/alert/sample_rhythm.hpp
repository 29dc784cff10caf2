// broker/fleet/alert/sample_rhythm.hpp
//
// Learns the usual time between a device's samples, and says which pause is a gap. `usual_ms` is 0
// until the first pause. Pure functions.
#pragma once

#include <algorithm>
#include <cstdint>

namespace naru::broker {

inline constexpr std::uint64_t usual_ms_min = 2'000;
inline constexpr std::uint64_t gap_step_ms_max = 300'000;  // A longer pause is always a gap.

// Returns the longest pause that is no gap.
constexpr std::uint64_t longest_usual_pause(std::uint64_t usual_ms) {
  return std::min(std::max(usual_ms, usual_ms_min) * 3 / 2, gap_step_ms_max);
}

// After the first pause it rises slowly, so that one gap does not hide the next.
constexpr std::uint64_t usual_ms_after(std::uint64_t usual_ms, std::uint64_t pause_ms) {
  const std::uint64_t usual = std::max(usual_ms, usual_ms_min);
  pause_ms = std::clamp(pause_ms, usual_ms_min, gap_step_ms_max);
  if (2 * pause_ms > 3 * usual) return usual_ms == 0 ? pause_ms : std::min(pause_ms, 2 * usual);
  return 3 * pause_ms < 2 * usual ? pause_ms : usual;
}

}  // namespace naru::broker
