// broker/mqtt/routing/route_table.hpp
//
// RouteTable says who wants a topic: connections of clean sessions, persistent sessions in their
// lanes, and rules; of other nodes, which of them and which of their lanes. One table serves all
// shards of a node.
//
// Interface of a core. match() may be called by any shard at any time; add() and remove() by any
// shard. FilterIndex is the table of one thread, broker/shard/loop/shared_routes.hpp the one for
// many. A row is visible to every match() that begins after add() returned.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "storage/base/bytes.hpp"
#include "storage/base/clock.hpp"

namespace naru::broker {

// One client has at most one row a filter. 16 bytes.
struct Route {
  enum class Kind : std::uint8_t { connection, session, rule, node, lane };

  std::uint64_t owner = 0;            // ConnectionId, SessionNumber, the place of the rule, or 0.
  std::uint32_t subscription_id = 0;  // 0: none.
  std::uint16_t place =
      0;  // The connection's place, the session's lane; the node's number, the lane.
  Kind kind = Kind::connection;
  std::uint8_t options = 0;  // As in SUBSCRIBE.

  bool same_owner(const Route& other) const {
    return kind == other.kind && owner == other.owner && place == other.place;
  }
  // What is published with QoS 1 or 2 goes into a queue for it: here, or where its lane is led.
  bool is_queued() const {
    return kind == Kind::lane || (kind == Kind::session && (options & 3) != 0);
  }
};

// What a publish matched. Owners repeat only where more than one filter matched.
struct Matches {
  std::vector<Route> routes;
  std::size_t filters = 0;
  std::size_t levels = 0;  // Of filters that were looked at, whether they matched or not.
  std::size_t enough = ~std::size_t{0};  // Of routes and levels: beyond, a match may leave off.

  bool has_enough() const { return levels + routes.size() > enough; }
};

struct RouteChange {
  bool add = true;  // Or remove.
  BytesView filter;
  Route route;
};

class RouteTable {
 public:
  virtual ~RouteTable() = default;
  // Adds the row, or replaces the owner's row of the same filter. True when it is new.
  virtual bool add(BytesView filter, const Route& route) = 0;
  virtual bool remove(BytesView filter, const Route& owner) = 0;
  // The same for several, in order.
  virtual void change(std::span<const RouteChange> changes) {
    for (const RouteChange& each : changes) {
      each.add ? add(each.filter, each.route) : remove(each.filter, each.route);
    }
  }
  // Replaces what `matches` has found.
  virtual void match(BytesView topic, Matches& matches) const = 0;
  virtual std::size_t size() const = 0;
  // What other nodes want is known up to then, as long as they do not answer.
  virtual Instant good_until() const { return Instant::never(); }
};

}  // namespace naru::broker
