// broker/app/store/node_retention.hpp
//
// NodeRetention runs a StreamKeeper on narud's shards, and gives its reads a thread.
//
// Used on the housekeeper's thread. The destructor cancels a read. The shards and the store must
// outlive it.
#pragma once

#include "broker/config/rule_config.hpp"
#include "broker/shard/loop/shard.hpp"
#include "broker/shard/retention/stream_keeper.hpp"

namespace naru::broker {

// Logs which streams have records and no section: nothing trims those. REQUIRES: no shard runs yet.
void tell_of_left_streams(const std::vector<std::unique_ptr<Shard>>& shards,
                          const std::vector<StreamConfig>& streams);

class NodeRetention {
 public:
  // See RetentionHost::ask_bytes().
  using AskBytes = std::function<void(Bytes stream, std::bitset<cluster::lane_count> lanes,
                                      std::function<void(std::uint64_t)> then)>;

  // `store` is the store as readers of streams see it.
  NodeRetention(const std::vector<std::unique_ptr<Shard>>& shards, const storage::KvStore& store,
                AskBytes ask_bytes);

  // Call once a second.
  void tick(const std::vector<StreamRetention>& streams, const storage::ClockRow& clock,
            StoreMillis now) {
    keeper_.tick(streams, clock, now);
  }

 private:
  StreamKeeper keeper_;
};

}  // namespace naru::broker
