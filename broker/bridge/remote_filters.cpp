// broker/bridge/remote_filters.cpp
#include "broker/bridge/remote_filters.hpp"

#include <algorithm>
#include <functional>
#include <utility>

#include "broker/mqtt/filters.hpp"
#include "broker/mqtt/topics.hpp"
#include "storage/base/crc32c.hpp"

namespace naru::broker {
namespace {

constexpr std::uint32_t subscription_id_max = 268'435'455;

// The copies of a shared subscription are meant: another member might get them instead.
bool can_duplicate(const RemoteFilters::Entry& a, const RemoteFilters::Entry& b) {
  return &a != &b && !mqtt::is_shared(a.filter) && !mqtt::is_shared(b.filter) &&
         mqtt::filters_overlap(a.filter, b.filter);
}

}  // namespace

RemoteFilters::RemoteFilters(const std::vector<TopicRule>& rules) {
  for (const TopicRule& rule : rules) {
    if (!rule.leads_from(Side::remote)) continue;
    Bytes filter = rule.filter(Side::remote);
    const auto same = std::ranges::find(entries_, filter, &Entry::filter);
    if (same == entries_.end()) {
      entries_.push_back({std::move(filter), rule.qos, 0});
    } else {
      same->qos = std::max(same->qos, rule.qos);
    }
  }
  std::ranges::stable_sort(entries_, std::greater{}, &Entry::qos);
  std::uint32_t digest = 0;
  for (const Entry& each : entries_) {
    digest = crc32c(each.filter + static_cast<char>(each.qos), digest);
  }
  for (Entry& entry : entries_) {
    const auto overlaps = [&entry](const Entry& other) { return can_duplicate(entry, other); };
    if (std::ranges::any_of(entries_, overlaps)) entry.id = digest % subscription_id_max + 1;
    ++digest;
  }
}

bool RemoteFilters::is_extra_copy(const mqtt::Publish& publish) const {
  if (publish.subscription_ids.empty()) return false;
  const auto first = std::ranges::find_if(entries_, [&publish](const Entry& each) {
    return each.id != 0 && mqtt::filter_matches(each.filter, publish.topic);
  });
  if (first == entries_.end()) return false;
  for (const std::uint32_t id : publish.subscription_ids) {
    if (id == first->id || std::ranges::count(entries_, id, &Entry::id) == 0) return false;
  }
  return true;
}

bool RemoteFilters::drop_ids() {
  bool had_ids = false;
  for (Entry& entry : entries_) had_ids = std::exchange(entry.id, 0) != 0 || had_ids;
  return had_ids;
}

}  // namespace naru::broker
