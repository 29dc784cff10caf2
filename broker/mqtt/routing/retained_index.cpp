#include "broker/mqtt/routing/retained_index.hpp"

#include <algorithm>

#include "broker/mqtt/topics.hpp"

namespace naru::broker {

bool RetainedIndex::put(BytesView topic, RetainedMessage retained) {
  const auto found = topics_.lower_bound(topic);
  const bool is_known = found != topics_.end() && found->first == topic;
  if (is_known && found->second.version >= retained.version) return false;
  const bool was_cleared = is_known && !found->second.message;
  const bool stays = remembers_ || retained.message;
  cleared_ -= was_cleared ? 1 : 0;
  cleared_ += stays && !retained.message ? 1 : 0;
  if (!is_known) {
    if (stays) topics_.emplace_hint(found, Bytes{topic}, std::move(retained));
  } else if (stays) {
    found->second = std::move(retained);
  } else {
    topics_.erase(found);
  }
  return true;
}

const RetainedMessage* RetainedIndex::find(BytesView topic) const {
  const auto found = topics_.find(topic);
  return found == topics_.end() || !found->second.message ? nullptr : &found->second;
}

std::uint64_t RetainedIndex::version_of(BytesView topic) const {
  const auto found = topics_.find(topic);
  return found == topics_.end() ? 0 : found->second.version;
}

void RetainedIndex::expire(BytesView topic) {
  const auto found = topics_.find(topic);
  if (found == topics_.end() || !found->second.message) return;
  if (!remembers_) return topics_.erase(found), void();
  found->second.message = nullptr;
  ++cleared_;
}

std::vector<Bytes> RetainedIndex::find_cleared(std::uint64_t before, std::size_t steps) {
  std::vector<Bytes> found;
  if (cleared_ == 0) return found;
  auto at = topics_.lower_bound(clears_from_);
  for (; steps > 0 && at != topics_.end(); --steps, ++at) {
    if (!at->second.message && at->second.version < before) found.push_back(at->first);
  }
  clears_from_ = at == topics_.end() ? Bytes{} : at->first;
  return found;
}

void RetainedIndex::forget_clear(BytesView topic) {
  const auto found = topics_.find(topic);
  if (found == topics_.end() || found->second.message) return;
  topics_.erase(found);
  --cleared_;
}

Bytes RetainedIndex::find_expired(StoreMillis now, std::size_t steps) {
  auto at = topics_.lower_bound(sweep_from_);
  for (; steps > 0 && at != topics_.end(); --steps, ++at) {
    if (at->second.message && at->second.message->expired(now)) {
      sweep_from_ = at->first;
      return at->first;
    }
  }
  sweep_from_ = at == topics_.end() ? Bytes{} : at->first;
  return {};
}

bool RetainedIndex::has_expiring() const {
  return std::ranges::any_of(topics_, [](const auto& topic) {
    return topic.second.message && topic.second.message->view().expires_at != 0;
  });
}

// What every match begins with: the filter up to its first wildcard. "a/#" also matches "a", so
// the slash before '#' is not part of it.
BytesView RetainedIndex::literal_prefix(BytesView filter) {
  const std::size_t wildcard = filter.find_first_of("+#");
  if (wildcard == BytesView::npos) return filter;
  const bool hash_below = filter[wildcard] == '#' && wildcard > 0;
  return filter.substr(0, hash_below ? wildcard - 1 : wildcard);
}

bool RetainedIndex::matches(BytesView filter, BytesView topic) {
  return mqtt::filter_matches(filter, topic);
}

}  // namespace naru::broker
