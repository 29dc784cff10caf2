// broker/mqtt/command_address.hpp
//
// The topics of commands: PREFIX/DEVICE/commands/ID, and the same with /reply.
//
// Pure. Any thread.
#pragma once

#include <optional>

#include "broker/text/take_prefix.hpp"
#include "broker/text/take_until.hpp"

namespace naru::broker {

struct CommandAddress {
  BytesView device, id;
  BytesView tail{};  // The levels after the id, with their leading slash.

  bool is_command() const { return tail.empty(); }
  bool is_reply() const { return !id.empty() && tail == "/reply"; }
};

// With '+' as the id, it returns the filter for all commands of the device.
inline Bytes command_topic(BytesView prefix, BytesView device, BytesView id) {
  return Bytes{prefix} + '/' + Bytes{device} + "/commands/" + Bytes{id};
}

// Returns nothing unless the topic is under PREFIX/DEVICE/commands/. An empty prefix has no topics.
inline std::optional<CommandAddress> parse_command_topic(BytesView prefix, BytesView topic) {
  if (prefix.empty() || !take_prefix(topic, prefix) || !take_prefix(topic, "/"))
    return std::nullopt;
  const BytesView device = take_until(topic, '/');
  if (!take_prefix(topic, "commands/")) return std::nullopt;
  const BytesView id = topic.substr(0, topic.find('/'));
  return CommandAddress{device, id, topic.substr(id.size())};
}

}  // namespace naru::broker
