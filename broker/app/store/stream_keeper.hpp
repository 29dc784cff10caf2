// broker/app/store/stream_keeper.hpp
//
// Ends what streams need not keep any more: what is too old, and what is oldest where they are too
// large. Each lane trims itself, in one small commit among others.
//
// Edge: asks the shards, which must outlive their threads. Any thread, once a second.
// Bounded by: a tally of 10 KB for each stream with a limit of bytes.
#pragma once

#include <memory>
#include <vector>

#include "broker/config/rule_config.hpp"
#include "broker/net/shard/shard.hpp"

namespace naru::broker {

// Logs which streams have records and no section: nothing trims those. REQUIRES: no shard runs yet.
void tell_of_left_streams(const std::vector<std::unique_ptr<Shard>>& shards,
                          const std::vector<StreamConfig>& streams);

void trim_streams(const std::vector<std::unique_ptr<Shard>>& shards,
                  const std::vector<StreamConfig>& streams, StoreMillis now);

}  // namespace naru::broker
