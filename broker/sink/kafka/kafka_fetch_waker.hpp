// broker/sink/kafka/kafka_fetch_waker.hpp
//
// KafkaFetchWaker keeps a consumer fetching while it reads a backlog. When librdkafka's prefetch
// queue is full, its broker threads sleep for a second, however soon the queue is emptied. From
// version 2.2 on, a property shortens that sleep. Older versions have to be woken.
//
// Edge. Lives on the source's thread. Owned by KafkaConsumer.
#pragma once

#include <cstddef>
#include <string>

#include "broker/sink/kafka/kafka_client.hpp"

namespace naru::broker {

class KafkaFetchWaker {
 public:
  // Returns the properties with the limits of the prefetch queue added.
  static KafkaProperties with_prefetch_limits(KafkaProperties properties);

  explicit KafkaFetchWaker(const KafkaProperties& properties);

  // Call it for each record that is taken from the consumer's queue.
  void on_consumed(rd_kafka_s* consumer, std::size_t value_bytes);

 private:
  std::string username_, password_;
  std::size_t records_ = 0, bytes_ = 0;  // Consumed since the last wake-up.
};

}  // namespace naru::broker
