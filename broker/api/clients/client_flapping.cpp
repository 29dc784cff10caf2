// broker/api/clients/client_flapping.cpp
#include <nlohmann/json.hpp>

#include "broker/api/clients/client_routes.hpp"
#include "broker/calls/ask.hpp"
#include "broker/services/clients/flapping_clients.hpp"
#include "broker/session/leader/lane_parts.hpp"
#include "broker/shard/shard_core.hpp"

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
