// broker/session/front/broker_topics.hpp
//
// BrokerTopics holds the last value of each topic on which the broker itself tells how it is
// ($SYS/...), for clients that subscribe later. It is not on disk: after a start nothing of it
// is true any more.
//
// Sans-IO. Lives on shard 0; not thread-safe. Owned by ShardCore, by value.
// Bounded by: the topics that broker/services/metrics/sys_topics.cpp knows.
#pragma once

#include "broker/mqtt/routing/retained_index.hpp"
#include "broker/session/front/retained_asker.hpp"

namespace naru::broker {

struct BrokerTopic {
  Bytes topic;
  Bytes value;
};

class BrokerTopics {
 public:
  // What a subscriber gets to hear now; nothing where the value is the old one.
  storage::MessageRef change(const BrokerTopic& news, storage::Origin origin, WallMillis now);
  // What a new subscriber is told at once.
  void add_to(hop::RetainedFound& found, const hop::RetainedQuery& query) const;

 private:
  RetainedIndex topics_;
  std::uint64_t versions_ = 0;
};

}  // namespace naru::broker
