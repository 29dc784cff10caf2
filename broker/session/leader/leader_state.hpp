// broker/session/leader/leader_state.hpp
//
// What only a lane's leader knows of the lane, such as its connected clients and its uncommitted
// rows, is one LeaderState. Stepping down destroys it.
//
// A part of the leader declares its share as a LaneLocal<T> member. So a part in a higher folder
// can have a share, and no part can be overlooked when a lane is given up.
//
// No IO. Used on one shard. LaneContext owns LeaderStates, which must outlive each LaneLocal.
#pragma once

#include <array>
#include <functional>
#include <memory>
#include <utility>
#include <vector>
#include "cluster/lanes/lane_id.hpp"

namespace naru::broker {

class LeaderStates {
 public:
  using LeaderState = std::vector<std::shared_ptr<void>>;  // By share; null until it is used.
  using Purge = std::function<void(cluster::LaneId)>;

  std::size_t add_share() {
    for (LeaderState& lane : lanes_) lane.emplace_back();
    return lanes_.front().size() - 1;
  }
  // For a queue, index or total that spans lanes: `purge` removes the entries of a lane that is
  // given up.
  void add_index(Purge purge) { purges_.push_back(std::move(purge)); }
  LeaderState& of(cluster::LaneId lane) { return lanes_[lane]; }

  void step_down(cluster::LaneId lane) {
    for (const Purge& purge : purges_) purge(lane);
    lanes_[lane] = LeaderState(lanes_[lane].size());
  }

 private:
  std::array<LeaderState, cluster::lane_count> lanes_;
  std::vector<Purge> purges_;
};

// A handle to one T in each lane. A reference is valid until the shard gives the lane up.
template <class T>
class LaneLocal {
 public:
  explicit LaneLocal(LeaderStates& states) : states_(states), share_(states.add_share()) {}

  T& operator[](cluster::LaneId lane) const {
    std::shared_ptr<void>& share = states_.of(lane)[share_];
    if (!share) share = std::make_shared<T>();
    return *static_cast<T*>(share.get());
  }
  // In the lane of this client id or key.
  T& of(BytesView key) const { return (*this)[cluster::lane_of(key)]; }

  // Calls visit(T&) for each lane that has used its share, in order.
  template <class Visitor>
  void each(const Visitor& visit) const {
    for (cluster::LaneId lane = 0; lane < cluster::lane_count; ++lane) {
      if (const auto& share = states_.of(lane)[share_]) visit(*static_cast<T*>(share.get()));
    }
  }

 private:
  LeaderStates& states_;
  std::size_t share_;
};

}  // namespace naru::broker
