// broker/session/publish/forwarded_publishes.hpp
//
// ForwardedPublishes is what a shard remembers of publishes that other nodes have forwarded. One
// comes again where the link broke before its sender could hear that it is stored, and may then be
// for more lanes, which have moved here meanwhile.
//
//   (new) --begin--> under way --end--> stored in its lanes, or in some of them
//
// Sans-IO. Lives on one shard; not thread-safe. Owned by OpenPublishes. Bounded: what is forgotten,
// the oldest first, may be stored twice.
#pragma once

#include <bitset>
#include <vector>

#include "cluster/lanes/lane_id.hpp"
#include "storage/base/recent_map.hpp"
#include "storage/tables/message.hpp"

namespace naru::broker {

class ForwardedPublishes {
 public:
  enum class State : std::uint8_t { wanted, under_way, stored };

  // Of one that has come again. Of its lanes those are left that have not got it.
  State meet(const storage::Origin& origin, std::vector<cluster::LaneId>& lanes) {
    const Known* const known = known_.find(origin);
    if (known == nullptr) return State::wanted;
    if (!known->is_over) return State::under_way;
    std::erase_if(lanes, [&](cluster::LaneId lane) { return known->lanes.test(lane); });
    return lanes.empty() ? State::stored : State::wanted;
  }
  void begin(const storage::Origin& origin, const std::vector<cluster::LaneId>& lanes) {
    Known& known = known_.put(origin);
    known.is_over = false;
    for (const cluster::LaneId lane : lanes) known.lanes.set(lane);
  }
  void end(const storage::Origin& origin) { known_.put(origin).is_over = true; }
  // Not in the lanes of which has_failed(lane).
  void end_in_part(const storage::Origin& origin, auto&& has_failed) {
    Known& known = known_.put(origin);
    known.is_over = true;
    for (cluster::LaneId lane = 0; lane < cluster::lane_count; ++lane) {
      if (has_failed(lane)) known.lanes.reset(lane);
    }
  }

  // True once: connected clean sessions get it then, and not again, also when the node that owes it
  // has started anew and does not know that.
  bool goes_live(const storage::Origin& origin) { return !std::exchange(live_.put(origin), true); }

 private:
  struct Known {
    bool is_over = false;
    std::bitset<cluster::lane_count> lanes;
  };
  RecentMap<storage::Origin, Known> known_{32'768};
  RecentMap<storage::Origin, bool> live_{65'536};
};

}  // namespace naru::broker
