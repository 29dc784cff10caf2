// broker/session/hop/hop_batches.hpp
//
// HopBatches are the hops of one turn of a shard, by the place they go to. Those to the shard
// itself wait there until the turn's end; the edge takes the others away.
//
// Sans-IO. Lives on the shard. Owned by ShardOutput. Bounded by what one turn of input can cause.
// Order: hops to one place stay in order; between places there is none.
#pragma once

#include <map>
#include <utility>
#include <vector>

#include "broker/mqtt/routing/place.hpp"
#include "broker/session/hop/hop.hpp"

namespace naru::broker {

class HopBatches {
 public:
  using Batch = std::vector<Hop>;

  // Empties it. Few turns need the room that a flood does, which is given back.
  static void clear(Batch& batch) {
    constexpr std::size_t kept = 4'096;
    if (batch.capacity() > kept) {
      Batch{}.swap(batch);
    } else {
      batch.clear();
    }
  }

  // REQUIRES: nothing waits. member: the number of this node.
  void begin(MemberNumber member, std::uint16_t shards) {
    member_ = member;
    here_.resize(shards);
  }
  // What other nodes say may name shards that there are not.
  Batch& operator[](Place place) {
    if (member_of(place) != member_) return away_[place];
    return shard_in(place) < here_.size() ? here_[shard_in(place)] : away_[nowhere];
  }
  std::vector<Batch>& here() { return here_; }  // By shard of this node.
  // By place on other nodes, and `nowhere`.
  std::map<Place, Batch>& away() { return away_; }
  std::map<Place, Batch> take_away() { return std::exchange(away_, {}); }
  void lose(MemberNumber node) {
    std::erase_if(away_, [&](const auto& batch) { return member_of(batch.first) == node; });
  }

 private:
  MemberNumber member_ = 0;
  std::vector<Batch> here_;
  std::map<Place, Batch> away_;
};

}  // namespace naru::broker
