// broker/text/plausible_millis.hpp
//
// Checks the times that were read from a file without a checksum. Pure. Any thread.
#pragma once

#include <algorithm>
#include <cstdint>
#include <initializer_list>

namespace naru::broker {

// Returns true if each value lies within about 2,200 years of zero, so that sums cannot overflow.
inline bool are_plausible_millis(std::initializer_list<std::int64_t> values) {
  constexpr std::int64_t limit = std::int64_t{1} << 46;
  return std::ranges::all_of(values, [](std::int64_t ms) { return ms > -limit && ms < limit; });
}

}  // namespace naru::broker
