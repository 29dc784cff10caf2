// broker/session/publish/publish_spool.hpp
//
// PublishSpool is what DirectRouter needs of the spool, which stores hops for unreachable nodes on
// this node's disk. session/leader/spool.hpp implements it.
//
// No IO. Used on one shard's thread.
#pragma once

#include <cstdint>
#include <vector>

#include "broker/session/hop/hop.hpp"
#include "cluster/lanes/lane_id.hpp"

namespace naru::broker {

class PublishSpool {
 public:
  virtual ~PublishSpool() = default;

  // Returns the next position in the spool's order, for a hop that may have to be spooled later.
  virtual std::uint64_t reserve() = 0;
  // Stores the hop at a reserved position. hop.reply is answered once the hop is on disk.
  virtual void take(MemberNumber home, std::uint64_t number, SpooledHop hop) = 0;
  // Returns the node whose spooled hops a new hop for the lane must follow: the lane's leader
  // `home`, or an earlier leader if the lane has moved. Returns 0 if the hop can be sent directly.
  virtual MemberNumber holds_up(LaneId lane, MemberNumber home) const = 0;
  // Returns an earlier leader of the lane for which hops are spooled, sent or not, or else `home`.
  virtual MemberNumber queue_of(LaneId lane, MemberNumber home) const = 0;
  // Returns the number of spooled hops.
  virtual std::uint64_t size() const = 0;
};

// Returns the lanes that must store the hop.
inline std::vector<LaneId> lanes_of(const SpooledHop& hop) {
  if (const auto* append = std::get_if<hop::StreamAppend>(&hop)) return {append->lane};
  if (const auto* reply = std::get_if<hop::CommandReply>(&hop)) {
    return {cluster::lane_of(reply->device)};
  }
  return std::get<hop::Forward>(hop).lanes;
}

}  // namespace naru::broker
