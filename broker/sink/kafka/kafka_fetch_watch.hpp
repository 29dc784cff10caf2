// broker/sink/kafka/kafka_fetch_watch.hpp
//
// KafkaFetchWatch reports the partitions whose log may have been truncated or replaced. That cannot
// happen while one Kafka broker answers fetch after fetch without a break. librdkafka hides the
// breaks: it reconnects, follows a new leader or waits after an error, and keeps its offset.
//
// Edge. Lives on the source's thread; librdkafka's threads report responses under its one lock.
// Owned by KafkaConsumer, and outlives its client. Holds an entry per broker and per partition.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <mutex>
#include <set>
#include <vector>

struct rd_kafka_conf_s;
struct rd_kafka_message_s;

namespace naru::broker {

class KafkaFetchWatch {
 public:
  void install(rd_kafka_conf_s& conf);
  // Called by librdkafka before it queues the records of the response.
  void on_fetch_response(std::int32_t broker, bool has_failed, std::size_t bytes,
                         std::chrono::microseconds round_trip);
  // Returns the partitions with a break since the last call. Call it after each poll, before the
  // polled message is used. `message` may be null.
  std::vector<std::int32_t> take_interrupted(const rd_kafka_message_s* message);

 private:
  std::map<std::int32_t, std::int32_t> broker_of_partition_;
  std::mutex mutex_;  // Guards the members below.
  std::map<std::int32_t, std::chrono::steady_clock::time_point> answered_at_;
  std::set<std::int32_t> interrupted_brokers_;
};

}  // namespace naru::broker
