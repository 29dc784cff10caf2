// broker/api/clients/delivery_explanation.cpp
#include "broker/api/clients/delivery_explanation.hpp"

#include <nlohmann/json.hpp>

#include "broker/calls/ask.hpp"
#include "broker/calls/peer_call.hpp"
#include "broker/mqtt/topics.hpp"
#include "broker/session/context/command_obstacle.hpp"
#include "broker/session/front/connection_values.hpp"
#include "broker/session/front/front.hpp"
#include "broker/session/front/role_limit.hpp"
#include "broker/session/hop/subscription_options.hpp"
#include "broker/shard/shard_core.hpp"

namespace naru::broker {
namespace {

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
bool explain_queue(const ClientFacts& client, int qos, std::vector<Bytes>& reasons) {
  if (!client.connected) {
    reasons.emplace_back(
        qos == 0 ? "The client is offline, and nothing is queued for a subscription with QoS 0."
                 : "The client is offline: a publish with QoS 1 or 2 is queued, and one with QoS 0 "
                   "is dropped.");
  }
  if (qos == 0) return client.connected;
  const bool is_full = client.overflow != ClientFacts::Overflow::none;
  const bool drops_oldest = client.overflow == ClientFacts::Overflow::drops_oldest;
  if (is_full) {
    reasons.push_back(
        Bytes{"Its queue has reached max_queued_messages or max_queued_bytes, so the "} +
        (drops_oldest ? "oldest" : "new") + " message is dropped.");
  } else if (client.connected && client.window != 0 && client.in_flight >= client.window) {
    reasons.emplace_back(
        "Its in-flight window is full, so the message waits until the client acknowledges.");
  }
  return !is_full || drops_oldest;
}

// Returns nothing unless the client is connected to this shard.
std::optional<Bytes> denial_on(ShardCore& core, BytesView client_id, BytesView topic) {
  for (const auto& c : core.front().connections()) {
    if (c->client_id != client_id || !c->is_live()) continue;
    for (const Acl* const acl : {c->access.acl.get(), c->access.token_acl()}) {
      const AclVerdict verdict =
          acl != nullptr ? acl->check(subject_of(*c), Access::read, topic) : AclVerdict{true};
      if (!verdict.allowed) return acl->explain(verdict);
    }
    return Bytes{find_role_denial(*c, Access::read, topic)};
  }
  return std::nullopt;
}

// Returns why the ACLs keep the topic from the connected client, or an empty string.
awaitable<std::optional<Bytes>> find_read_denial(Control* control, const ClientFacts* client,
                                                 Bytes topic) {
  const FindReadDenial::Request request{client->client_id, std::move(topic)};
  auto answer = co_await call_member<FindReadDenial>(own_call(control), 0, request);
  if (!answer && client->node != 0)
    answer = co_await call_member<FindReadDenial>(own_call(control), client->node, request);
  if (!answer) co_return std::nullopt;
  co_return std::move(answer->denial);
}

}  // namespace

// NOLINTNEXTLINE(performance-unnecessary-value-param): the signature of a call.
awaitable<Served<FindReadDenial::Reply>> FindReadDenial::serve(Call call, Request request) {
  const std::uint16_t shard = call.control->shard_of(request.client_id);
  Question<std::optional<Bytes>> question = [asked = std::move(request)](ShardCore& core) {
    return denial_on(core, asked.client_id, asked.topic);
  };
  std::optional<Bytes> denial = co_await ask(call.control, shard, std::move(question));
  if (!denial) co_return std::unexpected{refuse(404, "the client is not connected here")};
  Reply answer{std::move(*denial)};
  co_return answer;
}

awaitable<Json> explain_delivery(Control* control, ClientFacts client, Bytes topic) {
  Question<Bytes> about_commands = [client, topic](ShardCore& core) {
    const auto command = parse_command_address(core.settings(), topic);
    return command
               ? find_command_obstacle(core.settings(), client.filters, client.client_id, *command)
               : Bytes{};
  };
  const Bytes obstacle = co_await ask<Bytes>(control, 0, std::move(about_commands));
  std::optional<Bytes> denial;
  if (client.connected) {
    denial = co_await find_read_denial(control, &client, topic);
  }
  std::vector<Bytes> reasons;
  const std::optional<int> qos = explain_filters(client, topic, reasons);
  if (!obstacle.empty()) reasons.push_back(obstacle);
  bool receives = qos && obstacle.empty() && explain_queue(client, *qos, reasons);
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
