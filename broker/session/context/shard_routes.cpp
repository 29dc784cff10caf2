#include "broker/session/context/shard_routes.hpp"

#include <algorithm>
#include <vector>

#include "broker/session/hop/subscription_options.hpp"
#include "storage/base/byte_reader.hpp"
#include "storage/base/byte_writer.hpp"

namespace naru::broker {

void ShardRoutes::change(std::span<const RouteChange> changes) {
  remove_abandoned(changes.size());
  table_.change(changes);
}

void ShardRoutes::abandon(BytesView filter, const Route& owner) {
  if (!has_abandoned() || !abandoned_.back().owner.same_owner(owner)) {
    abandoned_.push_back({owner, {}, 0});
  }
  ByteWriter{abandoned_.back().filters}.block16(filter);
}

void ShardRoutes::forget(LaneId lane) {
  const auto is_its = [&](const Abandoned& each) {
    return each.owner.kind == Route::Kind::session && each.owner.place == lane;
  };
  std::ranges::stable_partition(abandoned_, is_its);
  while (has_abandoned() && is_its(abandoned_.front())) {
    remove_abandoned(limits::abandoned_routes_of_turn);
  }
}

bool ShardRoutes::is_heavy(BytesView topic, TurnBudget& budget) const {
  Matches matches;
  matches.enough = limits::steps_of_share;
  table_.match(topic, matches);
  budget.spend(matches.levels + matches.filters);
  return matches.has_enough();
}

Pressure ShardRoutes::would_add(BytesView topic, bool is_acknowledged,
                                const ShardSettings& settings, TurnBudget& budget) const {
  Matches matches;
  table_.match(topic, matches);
  budget.spend(matches.levels + matches.routes.size());
  Pressure added = 0;
  for (const Route& route : matches.routes) {
    const bool is_in_lane = route.kind == Route::Kind::session || route.kind == Route::Kind::lane;
    const bool may_be_bridged = !settings.bridge_clients.empty() && (route.options & qos_bits) != 0;
    const bool is_stored =  // Perhaps in the spool.
        (route.is_queued() && is_acknowledged) ||
        (is_in_lane && (settings.stores_qos0() || may_be_bridged));
    if (is_stored || route.kind == Route::Kind::rule) return on_disk | on_mail;
    if (route.kind != Route::Kind::connection || route.place != settings.place()) added = on_mail;
  }
  return added;
}

std::size_t ShardRoutes::remove_abandoned(std::size_t most) {
  std::vector<RouteChange> changes;
  for (auto of = abandoned_.begin(); of != abandoned_.end() && changes.size() < most; ++of) {
    ByteReader in{BytesView{of->filters}.substr(of->gone)};
    while (!in.empty() && changes.size() < most)
      changes.push_back({false, in.block16(), of->owner});
    of->gone = of->filters.size() - in.rest().size();
  }
  if (changes.empty()) return 0;
  table_.change(changes);
  while (has_abandoned() && abandoned_.front().gone == abandoned_.front().filters.size()) {
    abandoned_.pop_front();
  }
  return changes.size();
}

}  // namespace naru::broker
