// broker/session/front/client_moves.hpp
//
// Moves clients to other nodes, for a drain and for `naru clients balance`. A client is moved by a
// disconnect with 0x9C (Use another server). For that reason code, the leader of its lane delays
// the will by will_grace, and cancels the will if the client reconnects meanwhile.
//
// No IO. Used on the front's shard. Each function scans the front's connections.
#pragma once

#include <cstdint>
#include <functional>
#include <set>

#include "storage/base/clock.hpp"

namespace naru::broker {

class Front;
struct Connection;
struct FleetSettings;

// Disconnects up to `count_max` connections, and returns their number. `is_chosen` is not asked
// about this broker's own bridges or a closing connection, and each true result is a disconnect.
std::size_t move_clients(Front& front, std::size_t count_max,
                         const std::function<bool(const Connection&)>& is_chosen);

// Returns the connections in any state that a drain waits for.
std::size_t count_undrained(const Front& front);

// What a client loses if it is moved now.
enum class MoveCost : std::uint8_t {
  nothing,
  live_messages,  // A clean session misses what is published until it has subscribed again.
  too_much,       // Only a drain moves it.
};
// A client that has connected at `since` or later costs too much, so none is moved twice.
MoveCost move_cost(const Connection& c, const FleetSettings& fleet, StoreMillis since);

// Checksums of the ids of moved clients, by which any node recognizes one that has reconnected.
using MovedClients = std::set<std::uint32_t>;
std::uint32_t checksum_of_client(const Connection& c);

// Of the live connections, without this broker's own bridges.
struct ClientCounts {
  std::uint64_t connections = 0;
  std::uint64_t movable = 0;  // Those that do not cost too much.
  // The moved clients that have connected at `since` or later. One whose id the broker has
  // assigned cannot be recognized, so each new client of that kind counts.
  std::uint64_t returned = 0;
};
void add_client_counts(const Front& front, const FleetSettings& fleet, StoreMillis since,
                       const MovedClients& moved, ClientCounts& counts);

}  // namespace naru::broker
