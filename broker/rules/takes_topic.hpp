// broker/rules/takes_topic.hpp
#pragma once

#include <algorithm>

#include "broker/mqtt/topics.hpp"
#include "broker/rules/rule.hpp"

namespace naru::broker {

// Returns true if one of the rule's topic filters matches the topic.
inline bool takes_topic(const Rule& rule, BytesView topic) {
  return std::ranges::any_of(
      rule.from, [topic](const Bytes& filter) { return mqtt::filter_matches(filter, topic); });
}

}  // namespace naru::broker
