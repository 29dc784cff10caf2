// broker/api/clients/delivery_explanation.cpp
#include "broker/api/clients/delivery_explanation.hpp"

#include <nlohmann/json.hpp>

#include "broker/api/call/ask.hpp"
#include "broker/api/call/fleet_calls.hpp"
#include "broker/mqtt/topics.hpp"
#include "broker/session/context/command_obstacle.hpp"
#include "broker/session/hop/subscription_options.hpp"
#include "broker/shard/shard_core.hpp"

namespace naru::broker {
namespace {

struct QueueLimits {
  std::uint64_t messages = 0, bytes = 0;
  bool drops_oldest = false;
};

// Returns the highest QoS of the matching subscriptions, or nothing if none matches.
std::optional<int> explain_filters(const ClientFacts& client, BytesView topic,
                                   std::vector<Bytes>& reasons) {
  std::optional<int> qos;
  for (const storage::FilterRow& row : client.filters) {
    const auto shared = mqtt::parse_shared(row.filter);
    if (!mqtt::filter_matches(shared ? shared->filter : BytesView{row.filter}, topic)) continue;
    qos = std::max(qos.value_or(0), row.options & 3);
    reasons.push_back("Its subscription '" + row.filter + "' matches, with QoS " +
                      std::to_string(row.options & 3) + ".");
    if (shared)
      reasons.emplace_back(
          "That subscription is shared, so another member may get the message instead.");
    if ((row.options & no_local) != 0)
      reasons.emplace_back(
          "That subscription has No Local, so it skips the client's own publishes.");
  }
  if (qos) return qos;
  reasons.push_back("None of its " + std::to_string(client.filters.size()) +
                    " subscriptions matches the topic.");
  if (topic.starts_with('$'))
    reasons.emplace_back(
        "A filter that begins with a wildcard matches no topic that begins with '$'.");
  return qos;
}

// Returns false if the session's queue would not take the message.
bool explain_queue(const ClientFacts& client, int qos, const QueueLimits& limits,
                   std::vector<Bytes>& reasons) {
  if (!client.connected) {
    reasons.emplace_back(
        qos == 0 ? "The client is offline, and nothing is queued for a subscription with QoS 0."
                 : "The client is offline: a publish with QoS 1 or 2 is queued, and one with QoS 0 "
                   "is dropped.");
  }
  if (qos == 0) return client.connected;
  const bool is_full =
      client.session && ((limits.messages != 0 && client.queued >= limits.messages) ||
                         (limits.bytes != 0 && client.queued_bytes >= limits.bytes));
  if (is_full) {
    reasons.push_back(
        Bytes{"Its queue has reached max_queued_messages or max_queued_bytes, so the "} +
        (limits.drops_oldest ? "oldest" : "new") + " message is dropped.");
  } else if (client.connected && client.window != 0 && client.in_flight >= client.window) {
    reasons.emplace_back(
        "Its in-flight window is full, so the message waits until the client acknowledges.");
  }
  return !is_full || limits.drops_oldest;
}

}  // namespace

awaitable<Json> explain_delivery(Control* control, ClientFacts client, Bytes topic) {
  Question<QueueLimits> question = [](ShardCore& core) {
    const ShardSettings& settings = core.settings();
    return QueueLimits{settings.max_queued_messages, settings.max_queued_bytes,
                       settings.drop_oldest};
  };
  auto asking = ask<QueueLimits>(control, 0, std::move(question));
  const QueueLimits limits = co_await std::move(asking);
  Question<Bytes> about_commands = [client, topic](ShardCore& core) {
    const auto command = parse_command_address(core.settings(), topic);
    return command
               ? find_command_obstacle(core.settings(), client.filters, client.client_id, *command)
               : Bytes{};
  };
  auto checking = ask<Bytes>(control, 0, std::move(about_commands));
  const Bytes obstacle = co_await std::move(checking);
  std::optional<Bytes> denial;
  if (client.connected) {
    auto finding = find_read_denial(control, client.node, client.client_id, topic);
    denial = co_await std::move(finding);
  }
  std::vector<Bytes> reasons;
  const std::optional<int> qos = explain_filters(client, topic, reasons);
  if (!obstacle.empty()) reasons.push_back(obstacle);
  bool receives = qos && obstacle.empty() && explain_queue(client, *qos, limits, reasons);
  if (denial && !denial->empty()) {
    receives = false;
    reasons.push_back("The ACL does not let it read the topic: " + *denial + ".");
  } else if (receives && !denial) {
    reasons.emplace_back("An ACL, if there is one, is checked when the message is delivered.");
  }
  Json explanation;
  explanation["topic"] = topic;
  explanation["receives"] = receives;
  explanation["reasons"] = reasons;
  co_return explanation;
}

}  // namespace naru::broker
