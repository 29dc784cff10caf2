// broker/fleet/alert/tag_history.cpp
#include "broker/fleet/alert/tag_history.hpp"

#include <algorithm>

#include "broker/text/ascii_case.hpp"
#include "storage/base/invariant.hpp"

namespace naru::broker {
namespace {

void put_earlier_tag(DeviceTags& into, const DeviceTag& tag) {
  std::erase_if(into.tags, [&](const DeviceTag& each) { return each.key == tag.key; });
  into.tags.insert(std::ranges::lower_bound(into.tags, tag.key, {}, &DeviceTag::key), tag);
}

}  // namespace

void TagHistory::add(const DeviceTags& before, const DeviceTags& after, WallMillis now) {
  constexpr std::size_t periods_max = 32;
  constexpr WallMillis week = 604'800'000;
  DeviceTags changed;
  for (const DeviceTag& tag : after.tags) {
    if (std::ranges::count(before.tags, tag) == 0) put_earlier_tag(changed, {tag.key, {}});
  }
  for (const DeviceTag& tag : before.tags) {
    if (std::ranges::count(after.tags, tag) == 0) put_earlier_tag(changed, tag);
  }
  periods.push_back({now, std::move(changed)});
  Period forgotten;
  while (periods.size() > periods_max || periods.front().until + week < now) {
    forgotten.until = periods.front().until;
    for (const DeviceTag& tag : periods.front().tags.tags)
      put_earlier_tag(forgotten.tags, {tag.key, {}});
    periods.erase(periods.begin());
  }
  if (forgotten.until != 0) periods.insert(periods.begin(), std::move(forgotten));
  NARU_INVARIANT(periods.size() <= periods_max + 1);
}

DeviceTags TagHistory::rewind(DeviceTags present, WallMillis at) const {
  if (at < known_since) return {};
  for (auto period = periods.rbegin(); period != periods.rend() && at < period->until; ++period) {
    for (const DeviceTag& tag : period->tags.tags) put_earlier_tag(present, tag);
  }
  std::erase_if(present.tags, [](const DeviceTag& each) { return each.value.empty(); });
  return present;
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
