#include "broker/sink/kafka/kafka_partitioner.hpp"

#include <librdkafka/rdkafka.h>

namespace naru::broker {

std::int32_t KafkaPartitioner::partition_of(BytesView key, std::int32_t count) {
  return rd_kafka_msg_partitioner_murmur2(nullptr, key.data(), key.size(), count, nullptr, nullptr);
}

void KafkaPartitioner::install(rd_kafka_topic_conf_s* conf) {
  rd_kafka_topic_conf_set_opaque(conf, this);
  rd_kafka_topic_conf_set_partitioner_cb(conf, &assign);
}

std::int32_t KafkaPartitioner::partition_count(std::string_view topic) const {
  const std::lock_guard lock{mutex_};
  const auto found = counts_.find(topic);
  return found == counts_.end() ? 0 : found->second;
}

std::int32_t KafkaPartitioner::assign(const rd_kafka_topic_s* topic, const void* key,
                                      std::size_t key_size, std::int32_t count, void* partitioner,
                                      void* /*record*/) {
  auto& self = *static_cast<KafkaPartitioner*>(partitioner);
  const std::string_view name = rd_kafka_topic_name(topic);
  const std::lock_guard lock{self.mutex_};
  if (const auto found = self.counts_.find(name); found != self.counts_.end()) {
    found->second = count;
  } else {
    self.counts_.emplace(name, count);
  }
  return partition_of({static_cast<const char*>(key), key_size}, count);
}

}  // namespace naru::broker
