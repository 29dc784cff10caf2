#include "broker/session/front/command_reply.hpp"

#include <utility>

#include <nlohmann/json.hpp>

#include "broker/command/ledger.hpp"
#include "broker/rules/json_scan.hpp"
#include "broker/session/front/topic_kind.hpp"

namespace naru::broker {

std::optional<hop::CommandReply> parse_command_reply(const Connection& c, BytesView command_prefix,
                                                     BytesView topic, BytesView payload) {
  BytesView command_id;
  const TopicKind kind =
      topic_kind(topic, command_prefix, {c.client_id, c.peer.own_bridge}, command_id);
  if (kind != TopicKind::reply) return std::nullopt;
  // is_json() limits the nesting, which dump() below follows by recursion.
  if (!is_json(payload)) return std::nullopt;
  const auto reply = nlohmann::json::parse(payload, nullptr, false);
  if (!reply.is_object() || !reply.contains("state") || !reply["state"].is_string()) {
    return std::nullopt;
  }
  const auto state = command_state(reply["state"].get_ref<const std::string&>());
  if (!state || !device_may_report(*state)) return std::nullopt;
  Bytes result;
  if (reply.contains("result")) result = reply["result"].dump();
  return hop::CommandReply{c.client_id, Bytes{command_id}, *state, std::move(result), ReplyTo{}};
}

}  // namespace naru::broker
