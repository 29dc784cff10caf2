// broker/session/front/recent_detaches.hpp
//
// RecentDetaches keeps the Detach hops that cancel a will or change a session's expiry, so that a
// replicated lane's next leader gets them too. Nothing acknowledges a Detach, and a leader can fail
// before it has committed one.
//
// No IO. Used on one shard. Owned by Disconnector. Bounded by `capacity`.
#pragma once

#include <deque>
#include <utility>

#include "broker/session/hop/hop.hpp"
#include "cluster/lanes/lane_id.hpp"
#include "storage/base/clock.hpp"

namespace naru::broker {

class RecentDetaches {
 public:
  static constexpr std::size_t capacity = 16'384;
  static constexpr Seconds age_max{60};

  void add(hop::DetachAgain again, Instant now) {
    if (entries_.size() == capacity) entries_.pop_front();
    drop_old(now);
    const cluster::LaneId lane = cluster::lane_of(again.detach.client_id);
    entries_.push_back({std::move(again), now, lane});
  }

  // Calls visit(lane, hop), oldest first.
  template <class Visitor>
  void each(Instant now, const Visitor& visit) {
    drop_old(now);
    for (const Entry& entry : entries_) visit(entry.lane, entry.again);
  }

 private:
  struct Entry {
    hop::DetachAgain again;
    Instant at;
    cluster::LaneId lane = 0;
  };

  void drop_old(Instant now) {
    while (!entries_.empty() && now - entries_.front().at > age_max) entries_.pop_front();
  }

  std::deque<Entry> entries_;
};

}  // namespace naru::broker
