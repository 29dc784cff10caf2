// broker/app/pipeline/left_event_streams.hpp
//
// LeftEventStreams finds the built-in streams of alerts and trips that have outlived their last
// definition, so that their records still expire. A user's stream that is no longer configured can
// have the same name and must keep its records, so the newest record of each lane decides.
//
// Reads the store. Used on the housekeeper's thread. Bounded by two short scans a minute for each
// lane of such a stream.
#pragma once

#include "broker/app/pipeline/rule_book.hpp"
#include "broker/shard/loop/shard.hpp"
#include "storage/kv/kv_store.hpp"

namespace naru::broker {

class LeftEventStreams {
 public:
  LeftEventStreams(const Config& config, const storage::KvStore& store,
                   const std::vector<std::unique_ptr<Shard>>& shards, RuleBook& rules);

  // Call once a second, with rounds that count from 1. Passes the streams to the RuleBook.
  void tick(std::uint64_t round);

 private:
  struct Survey;

  void ask_shards();

  const std::vector<StreamConfig> candidates_;
  const storage::KvStore& store_;
  const std::vector<std::unique_ptr<Shard>>& shards_;
  RuleBook& rules_;
  std::shared_ptr<Survey> survey_;  // Null unless the shards have been asked.
};

}  // namespace naru::broker
