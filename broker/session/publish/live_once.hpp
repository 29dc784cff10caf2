// broker/session/publish/live_once.hpp
//
// LiveOnce remembers which outbox messages this shard has delivered without storing them. A lane's
// new leader publishes the open outboxes again, because it cannot know how far its predecessor got.
// Queues recognize the repeat by its origin; this does the same for clean sessions and for QoS 0.
//
// No IO. Used on one shard, in a replicated cluster. Bounded by the newest `capacity` messages.
#pragma once

#include <cstdint>
#include <utility>

#include "cluster/lanes/lane_id.hpp"
#include "storage/base/recent_map.hpp"
#include "storage/tables/message.hpp"

namespace naru::broker {

class LiveOnce {
 public:
  static constexpr std::size_t capacity = 65'536;
  // The scope of all connections of the shard. Any other scope is the lane of persistent sessions.
  static constexpr std::uint64_t connections = cluster::lane_count;

  // Returns true on the first call for this origin and scope.
  bool is_first(const storage::Origin& origin, std::uint64_t scope) {
    return !std::exchange(delivered_.put({origin, scope}), true);
  }

 private:
  RecentMap<std::pair<storage::Origin, std::uint64_t>, bool> delivered_{capacity};
};

}  // namespace naru::broker
