// broker/api/clients/client_walk.hpp
//
// Finds clients by their state or subscriptions, in the order of client ids. Lanes and fronts keep
// their clients in that order, so a search seeks to its cursor in each and stops beyond its page.
// One event loop iteration checks some thousands of clients, and returns only the ids that may
// still be among the first.
//
// Edge: a coroutine on shard 0; each look runs on the shard it looks at.
// Lives on: shard 0. Owned by the asking coroutine.
// Bounded by: entries_a_step clients a turn (and one lane more), `limit` answers. A client that
// comes or goes meanwhile may be missed or told.
#pragma once

#include <functional>
#include <optional>

#include "broker/api/clients/client_facts.hpp"
#include "broker/calls/ask.hpp"

namespace naru::broker {

struct ClientSearch {
  Bytes after;  // Ids above this one.
  std::size_t limit = 100;
  std::optional<bool> connected;  // If set, only connected or only offline clients.
  // Only those with a filter of which this is true, guests among them; empty: all but guests.
  std::function<bool(BytesView filter)> wants;
};

struct FoundClients {
  std::vector<ClientFacts> clients;
  bool more = false;
};

awaitable<FoundClients> find_clients(Control* control, ClientSearch query);

}  // namespace naru::broker
