// broker/session/context/command_topic.hpp
//
// Where a device gets its commands, and which of its subscriptions bring them.
//
// Sans-IO; pure. Any thread.
#pragma once

#include <algorithm>

#include "broker/mqtt/command_address.hpp"
#include "broker/mqtt/topics.hpp"
#include "broker/session/context/filter_list.hpp"

namespace naru::broker {

// Or its reply, which nobody delivers from a queue of its device.
inline bool is_command(BytesView prefix, bool aws_iot, BytesView topic) {
  if (aws_iot && topic.starts_with("$aws/commands/")) return !prefix.empty();
  return !prefix.empty() && topic.size() > prefix.size() && topic.starts_with(prefix) &&
         topic[prefix.size()] == '/' && topic.find("/commands/", prefix.size()) != BytesView::npos;
}

// With QoS 1 or 2, and not shared: a command is for one device, and has to be acknowledged.
inline bool brings_command(const FilterView& row, BytesView topic) {
  return (row.options & 3) != 0 && !mqtt::is_shared(row.filter) &&
         mqtt::filter_matches(row.filter, topic);
}
template <class Filters>
bool any_brings_command(const Filters& filters, BytesView topic) {
  return std::ranges::any_of(filters,
                             [&](const FilterView& row) { return brings_command(row, topic); });
}

// A mapped command is written with QoS 0, so any subscription of the client's own will do.
template <class Filters>
bool any_takes_mapped(const Filters& filters, BytesView topic) {
  return std::ranges::any_of(filters, [&](const FilterView& row) {
    return !mqtt::is_shared(row.filter) && mqtt::filter_matches(row.filter, topic);
  });
}

}  // namespace naru::broker
