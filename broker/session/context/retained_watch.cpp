#include "broker/session/context/retained_watch.hpp"

#include <algorithm>
#include <utility>

#include "broker/mqtt/topics.hpp"

namespace naru::broker {

namespace {
constexpr std::size_t given_up_max = 16;  // With so many any topic is taken to be of one of them.
constexpr std::size_t topic_bytes_max = 4u << 20;
}  // namespace

SubscriberId RetainedWatch::subscriber_of(const hop::RetainedQuery& query) {
  if (query.session != 0) return {query.lane, query.session};
  return {place_of(query.connection), query.connection};
}

void RetainedWatch::asked(const SubscriberId& who, unsigned shards) {
  Open& open = open_[who];
  open.parts += shards;
  open.first_parts += shards;
}

void RetainedWatch::asked_on(const SubscriberId& who, MemberNumber by) {
  Open& open = open_[who];
  ++open.parts;
  if (by != 0) open.by = by;
}

void RetainedWatch::lose(MemberNumber node) {
  boost::unordered::erase_if(open_, [&](const auto& each) { return each.second.by == node; });
}

void RetainedWatch::came_live(const SubscriberId& who, BytesView topic) {
  const auto open = open_.find(who);
  if (open == open_.end()) return;
  Open& notes = open->second;
  if (notes.topic_bytes > topic_bytes_max) {  // A walk may go on for minutes, part behind part.
    notes.older_topics = std::exchange(notes.topics, {});
    notes.topic_bytes = 0;
  }
  if (notes.topics.emplace(topic).second) notes.topic_bytes += sizeof(Bytes) + topic.size();
}

void RetainedWatch::unsubscribed(const SubscriberId& who, BytesView filter) {
  const auto open = open_.find(who);
  if (open == open_.end() || open->second.given_up.size() == given_up_max) return;
  open->second.given_up.emplace_back(filter);
}

bool RetainedWatch::answered(const SubscriberId& who, bool first) {
  const auto open = open_.find(who);
  if (open == open_.end()) return false;
  const bool last = first && --open->second.first_parts == 0;
  if (--open->second.parts == 0) open_.erase(open);
  return last;
}

bool RetainedWatch::Open::has_come(BytesView topic) const {
  if (topics.empty()) return false;
  const Bytes key{topic};
  return topics.contains(key) || older_topics.contains(key);
}

bool RetainedWatch::Open::gave_up(BytesView topic) const {
  if (given_up.size() == given_up_max) return true;
  return std::ranges::any_of(
      given_up, [&](const Bytes& filter) { return mqtt::filter_matches(filter, topic); });
}

}  // namespace naru::broker
