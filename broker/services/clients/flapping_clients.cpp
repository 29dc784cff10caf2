// broker/services/clients/flapping_clients.cpp
#include "broker/services/clients/flapping_clients.hpp"

#include <algorithm>
#include <iterator>

#include "broker/calls/ask.hpp"
#include "broker/session/leader/lane_parts.hpp"
#include "broker/shard/shard_core.hpp"
#include "broker/text/format_utc.hpp"

namespace naru::broker {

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

}  // namespace naru::broker
