// broker/session/context/shard_routes.hpp
//
// ShardRoutes is how one shard changes the node's route table. The routes of connections and
// sessions that have ended are abandoned: so many go in a turn, and the rest in later ones, since
// thousands of clients may leave thousands each at once. Until then they match, and lead to nobody.
//
// Sans-IO. Lives on one shard; not thread-safe. Owned by ShardCore; the table must outlive it.
// Bounded by the routes there have been at a time: with each change an abandoned one goes.
#pragma once

#include <deque>

#include "broker/mqtt/routing/route_table.hpp"
#include "broker/session/context/pressure.hpp"
#include "broker/session/context/shard_settings.hpp"
#include "broker/session/context/turn_budget.hpp"
#include "broker/session/hop/hop_values.hpp"
#include "storage/base/limits.hpp"

namespace naru::broker {

class ShardRoutes {
 public:
  explicit ShardRoutes(RouteTable& table) : table_(table) {}

  void change(std::span<const RouteChange> changes);   // At once.
  void abandon(BytesView filter, const Route& owner);  // REQUIRES: it is not added meanwhile.
  void begin_turn() { left_of_turn_ = limits::abandoned_routes_of_turn; }
  void end_turn() { left_of_turn_ -= remove_abandoned(left_of_turn_); }
  bool has_abandoned() const { return !abandoned_.empty(); }
  void forget(LaneId lane);  // Another node leads it: what its sessions have abandoned goes now.

  void match(BytesView topic, Matches& matches) const { table_.match(topic, matches); }
  Instant good_until() const { return table_.good_until(); }

  // Whether a publish to it would take more than a share. To find out takes a share at most.
  bool is_heavy(BytesView topic, TurnBudget& budget) const;
  // What a publish to it at that front would add to, for those who want it now.
  Pressure would_add(BytesView topic, bool is_acknowledged, const ShardSettings& settings,
                     TurnBudget& budget) const;

  // Filters of lasting sessions change the table when they are committed, all of a commit at once.
  void set_uncommitted(std::size_t filters) { uncommitted_ = filters; }
  bool has_many_uncommitted() const { return uncommitted_ >= limits::uncommitted_filters; }

 private:
  struct Abandoned {
    Route owner;
    Bytes filters;         // One behind the other, each with its length.
    std::size_t gone = 0;  // Bytes of them.
  };

  std::size_t remove_abandoned(std::size_t most);  // The oldest; says how many.

  RouteTable& table_;
  std::deque<Abandoned> abandoned_;
  std::size_t left_of_turn_ = 0;
  std::size_t uncommitted_ = 0;
};

}  // namespace naru::broker
