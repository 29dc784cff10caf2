// broker/text/format_utc.hpp
//
// Writes a time in UTC with a format of strftime(). No IO. Any thread.
#pragma once

#include <array>
#include <ctime>
#include <string>

#include "storage/base/clock.hpp"

namespace naru::broker {

// Returns an empty string if the result would have more than 255 bytes.
inline std::string format_utc(const std::string& pattern, WallMillis time) {
  const auto seconds = static_cast<std::time_t>(time / 1000);
  std::tm parts{};
  ::gmtime_r(&seconds, &parts);
  std::array<char, 256> text{};
  return {text.data(), std::strftime(text.data(), text.size(), pattern.c_str(), &parts)};
}

}  // namespace naru::broker
