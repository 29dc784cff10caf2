// broker/session/context/command_route.hpp
//
// Chooses the form in which a device's subscriptions bring a command: Naru's own or, with aws_iot,
// that of AWS IoT commands.
//
// No IO. Any thread.
#pragma once

#include "broker/session/context/command_topic.hpp"
#include "broker/session/context/shard_settings.hpp"
#include "broker/session/topics/aws_commands.hpp"

namespace naru::broker {

// Returns the first AWS topic of the command that the filters bring, or an empty string.
template <class Filters>
Bytes subscribed_aws_topic(const ShardSettings& settings, const Filters& filters, BytesView device,
                           BytesView id) {
  if (!settings.fleet.aws_iot) return {};
  for (Bytes& topic : aws_command_topics(device, id)) {
    if (any_brings_command(filters, topic)) return std::move(topic);
  }
  return {};
}

// The default id stands for any command.
template <class Filters>
bool takes_commands(const ShardSettings& settings, const Filters& filters, BytesView device,
                    BytesView id = "x") {
  return any_brings_command(filters, command_topic(settings.command_prefix, device, id)) ||
         !subscribed_aws_topic(settings, filters, device, id).empty();
}

// Returns the message that the device gets for the command `native`, or null if it gets none.
template <class Filters>
storage::MessageRef command_for(const ShardSettings& settings, const Filters& filters,
                                BytesView device, BytesView id, const storage::MessageRef& native) {
  if (any_brings_command(filters, native->view().topic)) return native;
  const Bytes topic = subscribed_aws_topic(settings, filters, device, id);
  return topic.empty() ? nullptr : as_aws_command(native->view(), topic);
}

}  // namespace naru::broker
