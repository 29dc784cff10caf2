// broker/session/context/command_obstacle.cpp
#include "broker/session/context/command_obstacle.hpp"

#include "broker/session/context/command_route.hpp"
#include "broker/session/topics/aws_topics.hpp"

namespace naru::broker {
namespace {

constexpr BytesView commands_level = "/commands/";

Bytes for_other_device(BytesView device, BytesView client_id) {
  return "Commands for '" + Bytes{device} +
         "' go only to the client with that id, and this client's id is '" + Bytes{client_id} +
         "'.";
}

Bytes mistake_in(const ShardSettings& settings, const storage::FilterRow& row, CommandAddress own) {
  const auto shared = mqtt::parse_shared(row.filter);
  const BytesView filter = shared ? shared->filter : BytesView{row.filter};
  const Bytes subject = "The subscription '" + row.filter + "' ";
  const std::array with_qos_1{storage::FilterRow{Bytes{filter}, 1, 0}};
  if (takes_commands(settings, with_qos_1, own.device, own.id)) {
    return subject + (shared ? "is shared, and commands need one that is not."
                             : "has QoS 0, and commands need QoS 1 or 2.");
  }
  const std::size_t start = filter.find(settings.command_prefix + "/");
  if (start == BytesView::npos) return {};
  const auto address = parse_command_address(settings, filter.substr(start));
  if (!address) return {};
  if (start != 0) {
    return subject + "is under '" + Bytes{filter.substr(0, start)} +
           "', as on a listener with mount_point, and commands are sent outside it.";
  }
  return address->device != own.device && address->device != "+"
             ? for_other_device(address->device, own.device)
             : Bytes{};
}

}  // namespace

std::optional<CommandAddress> parse_command_address(const ShardSettings& settings,
                                                    BytesView topic) {
  if (!is_command(settings.reserved_prefix(), settings.fleet.aws_iot, topic)) return std::nullopt;
  if (const auto thing = thing_in_topic(topic)) {
    const BytesView head = topic.substr(0, topic.rfind("/request"));
    if (head.size() == topic.size()) return std::nullopt;
    return CommandAddress{*thing, head.substr(head.rfind('/') + 1)};
  }
  const auto address = parse_command_topic(settings.command_prefix, topic);
  return address && address->is_command() ? address : std::nullopt;
}

Bytes find_mistaken_filter(const ShardSettings& settings,
                           std::span<const storage::FilterRow> filters, BytesView client_id) {
  if (!settings.fleet.commands || takes_commands(settings, filters, client_id)) return {};
  for (const storage::FilterRow& row : filters) {
    if (row.filter.find(commands_level) == Bytes::npos) continue;
    if (Bytes mistake = mistake_in(settings, row, {client_id, "x"}); !mistake.empty())
      return mistake;
  }
  return {};
}

Bytes find_command_obstacle(const ShardSettings& settings,
                            std::span<const storage::FilterRow> filters, BytesView client_id,
                            CommandAddress command) {
  if (command.device != client_id) return for_other_device(command.device, client_id);
  if (takes_commands(settings, filters, client_id, command.id)) return {};
  for (const storage::FilterRow& row : filters) {
    if (Bytes mistake = mistake_in(settings, row, command); !mistake.empty()) return mistake;
  }
  return "The client must subscribe to " + command_topic(settings.command_prefix, client_id, "+") +
         " with QoS 1, on a listener without mount_point.";
}

}  // namespace naru::broker
