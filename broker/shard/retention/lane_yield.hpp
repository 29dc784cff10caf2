// broker/shard/retention/lane_yield.hpp
//
// The two things that the leader of a lane does for a disk that is short of space: it reports what
// can give way, and deletes that. Both go by the same rules; give_way.hpp has their order.
//
// No IO. Called on the lane's shard.
#pragma once

#include "broker/shard/retention/give_way.hpp"
#include "broker/shard/retention/stream_retention.hpp"

namespace naru::broker {

class ShardCore;

// As the node with the short disk knows them.
struct YieldRules {
  std::vector<StreamRetention> streams;
  std::uint64_t disk_bytes = 0;
};

void add_yield(ShardCore& core, const LaneState& lane, const YieldRules& rules, DiskYield& yield);

// Returns the sessions that it ends. A session whose client has returned stays.
std::vector<Bytes> give_way(ShardCore& core, LaneState& lane, const YieldRules& rules,
                            const GiveWay& order);

}  // namespace naru::broker
