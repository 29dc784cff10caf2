// broker/sink/kafka/kafka_partitioner.hpp
//
// KafkaPartitioner assigns records to partitions as the Java producer does, and remembers each
// topic's partition count. librdkafka has no other way to tell that count without a request.
//
// Thread-safe: librdkafka calls it from its own thread too. Owned by KafkaClient, and outlives the
// librdkafka handle. Bounded by the topics that exist and were written to.
#pragma once

#include <cstdint>
#include <map>
#include <mutex>
#include <string>

#include "storage/base/bytes.hpp"

struct rd_kafka_topic_s;
struct rd_kafka_topic_conf_s;

namespace naru::broker {

class KafkaPartitioner {
 public:
  // `count` must be positive.
  static std::int32_t partition_of(BytesView key, std::int32_t count);

  void install(rd_kafka_topic_conf_s* conf);
  // Returns the count that the topic's last record was assigned with, or 0 if there was none.
  std::int32_t partition_count(std::string_view topic) const;

 private:
  static std::int32_t assign(const rd_kafka_topic_s* topic, const void* key, std::size_t key_size,
                             std::int32_t count, void* partitioner, void* record);

  mutable std::mutex mutex_;
  std::map<std::string, std::int32_t, std::less<>> counts_;
};

}  // namespace naru::broker
