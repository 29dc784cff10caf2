// broker/fleet/alert/tag_history.cpp
#include "broker/fleet/alert/tag_history.hpp"

#include <algorithm>

#include "broker/text/ascii_case.hpp"

namespace naru::broker {

void TagHistory::add(DeviceTags before, WallMillis now) {
  constexpr std::size_t periods_max = 8;
  constexpr WallMillis week = 604'800'000;
  periods.push_back({now, std::move(before)});
  while (periods.size() > periods_max || periods.front().until + week < now) {
    known_since = periods.front().until;
    periods.erase(periods.begin());
  }
}

const DeviceTags* TagHistory::find(WallMillis at) const {
  static const DeviceTags none;
  if (at < known_since) return &none;
  const auto period =
      std::ranges::find_if(periods, [at](const Period& each) { return at < each.until; });
  return period != periods.end() ? &period->tags : nullptr;
}

DeviceTags select_tags(DeviceTags tags, const std::vector<Bytes>& keys) {
  std::erase_if(tags.tags, [&](const DeviceTag& tag) {
    return std::ranges::none_of(keys, [&](const Bytes& key) {
      return std::ranges::equal(key, tag.key, {}, lower_letter, lower_letter);
    });
  });
  return tags;
}

}  // namespace naru::broker
