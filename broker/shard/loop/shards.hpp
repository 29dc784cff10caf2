// broker/shard/loop/shards.hpp
//
// The shards of a node. The list does not change while any of their threads runs.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include "broker/shard/loop/shard.hpp"
#include "cluster/lanes/lane_id.hpp"

namespace naru::broker {

using Shards = std::vector<std::unique_ptr<Shard>>;

// Returns the number of the shard that has the lane of a client id or stream key.
inline std::uint16_t shard_of_key(const Shards& shards, BytesView key) {
  return static_cast<std::uint16_t>(cluster::lane_of(key) % shards.size());
}

// Runs a copy of `work` on the thread of each shard. Does not wait for them.
inline void post_to_all(const Shards& shards, const std::function<void(ShardCore&)>& work) {
  for (const auto& shard : shards) shard->post(work);
}

}  // namespace naru::broker
