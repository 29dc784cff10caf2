// broker/text/format_size.hpp
//
// Formats a number of bytes for the status.
//
// Pure functions.
#pragma once

#include <array>
#include <cmath>
#include <cstdint>
#include <cstdio>
#include <string>

namespace naru::broker {

enum class SizeStyle : std::uint8_t {
  measured,   // "512 B" or "1.5 MiB"; at most TiB.
  estimated,  // "900 KiB", "2048 MiB" or "12 GiB": rounded up, so a unit begins at 10.
};

inline std::string format_size(std::uint64_t bytes, SizeStyle style = SizeStyle::measured) {
  constexpr std::array units{"KiB", "MiB", "GiB", "TiB"};
  const bool is_estimate = style == SizeStyle::estimated;
  if (bytes < 1024 && !is_estimate) return std::to_string(bytes) + " B";
  const double next_unit_at = is_estimate ? 10 * 1024 : 1024;
  const std::size_t last_unit = is_estimate ? 2 : 3;
  double value = static_cast<double>(bytes) / 1024;
  std::size_t unit = 0;
  for (; value >= next_unit_at && unit < last_unit; ++unit) value /= 1024;
  std::array<char, 32> text{};
  std::snprintf(text.data(), text.size(), "%.*f %s", is_estimate ? 0 : 1,
                is_estimate ? std::ceil(value) : value, units[unit]);
  return text.data();
}

}  // namespace naru::broker
