// broker/mqtt/device_pattern.hpp
//
// The patterns by which tokens, campaigns and alerts select devices. Pure functions. Any thread.
#pragma once

#include <algorithm>
#include <vector>

#include "broker/mqtt/topics.hpp"

namespace naru::broker {

inline bool is_device_pattern(BytesView pattern) {
  constexpr std::size_t bytes_max = 256;
  return !pattern.empty() && pattern.size() <= bytes_max && mqtt::valid_utf8(pattern) &&
         pattern.find_first_of("/+#") == BytesView::npos;
}

// `*` matches any number of characters, and every other character matches itself.
inline bool matches_device(BytesView pattern, BytesView device) {
  const std::size_t first = pattern.find('*');
  if (first == BytesView::npos) return pattern == device;
  if (!device.starts_with(pattern.substr(0, first))) return false;
  device.remove_prefix(first);
  pattern.remove_prefix(first + 1);
  // The earliest match of each inner part leaves the most for the parts after it.
  for (std::size_t star = pattern.find('*'); star != BytesView::npos; star = pattern.find('*')) {
    const std::size_t found = device.find(pattern.substr(0, star));
    if (found == BytesView::npos) return false;
    device.remove_prefix(found + star);
    pattern.remove_prefix(star + 1);
  }
  return device.ends_with(pattern);
}

inline bool matches_any_device(const std::vector<Bytes>& patterns, BytesView device) {
  return std::ranges::any_of(patterns,
                             [device](const Bytes& each) { return matches_device(each, device); });
}

}  // namespace naru::broker
