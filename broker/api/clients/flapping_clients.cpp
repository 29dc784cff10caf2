// broker/api/clients/flapping_clients.cpp
#include "broker/api/clients/flapping_clients.hpp"

#include <algorithm>
#include <iterator>

#include <nlohmann/json.hpp>

#include "broker/api/clients/client_routes.hpp"
#include "broker/calls/ask.hpp"
#include "broker/session/leader/lane_parts.hpp"
#include "broker/shard/shard_core.hpp"
#include "broker/text/format_utc.hpp"

namespace naru::broker {

namespace {

Json flapping_json(const FlappingClient* client) {
  if (client == nullptr) return {};
  const Bytes& evicted = client->evicted_address;
  return {{"connects", client->connects},
          {"takeovers", client->takeovers},
          {"since", client->since},
          {"last_at", client->last_at},
          {"address", client->address},
          {"evicted_address", evicted.empty() ? Json{} : Json(evicted)},
          {"explain", "The client " + describe_flapping(*client) + "."}};
}

}  // namespace

std::string describe_flapping(const FlappingClient& client) {
  const std::string since = " times since " + format_utc("%Y-%m-%dT%H:%M:%SZ", client.since);
  if (!client.is_taken_over) {
    return "has connected " + std::to_string(client.connects) + since + ", last from " +
           client.address +
           ": it reconnects all the time; `connection_messages true` logs why it disconnects";
  }
  std::string text = "was taken over " + std::to_string(client.takeovers) + since;
  text += " (newest connection from " + client.address;
  if (!client.evicted_address.empty()) text += ", evicted one from " + client.evicted_address;
  text += "): several devices probably use the same client id; give each its own";
  if (client.is_user_name) text += ", or with `clientid_from` its own user or certificate";
  return text;
}

awaitable<std::vector<FlappingClient>> ask_flapping(Control* control) {
  using Clients = std::vector<FlappingClient>;
  Question<Clients> question = [now = control->store_now()](ShardCore& core) {
    Clients clients = core.lanes().parts().reconnects.flapping(now);
    std::erase_if(clients, [&](const FlappingClient& each) {
      return !core.lanes().leads(cluster::lane_of(each.client_id));
    });
    return clients;
  };
  std::vector<Clients> parts = co_await ask_all<Clients>(control, std::move(question));
  Clients all;
  for (Clients& part : parts) std::ranges::move(part, std::back_inserter(all));
  std::ranges::sort(all, std::greater<>{}, &FlappingClient::connects);
  co_return all;
}

// GET /v1/clients/CLIENT_ID/flapping
// NOLINTNEXTLINE(performance-unnecessary-value-param): the signature of a route.
Answer get_flapping(Call call) {
  const Bytes client_id = call.request.path[2];
  Question<Json> question = [client_id, now = call.control->store_now()](ShardCore& core) {
    return flapping_json(core.lanes().parts().reconnects.find(client_id, now));
  };
  Json flapping =
      co_await ask<Json>(call.control, call.control->shard_of(client_id), std::move(question));
  Json body;
  body["flapping"] = std::move(flapping);
  co_return reply(body);
}

}  // namespace naru::broker
