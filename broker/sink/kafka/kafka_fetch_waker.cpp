#include "broker/sink/kafka/kafka_fetch_waker.hpp"

#include <librdkafka/rdkafka.h>

namespace naru::broker {

namespace {

constexpr std::size_t prefetch_records = 100'000;
constexpr std::size_t prefetch_kib = 4096;
constexpr std::size_t wake_ups_per_queue = 8;

bool has_queue_backoff_property() { return rd_kafka_version() >= 0x020200ff; }

}  // namespace

KafkaProperties KafkaFetchWaker::with_prefetch_limits(KafkaProperties properties) {
  properties.emplace_back("queued.min.messages", std::to_string(prefetch_records));
  properties.emplace_back("queued.max.messages.kbytes", std::to_string(prefetch_kib));
  if (has_queue_backoff_property()) properties.emplace_back("fetch.queue.backoff.ms", "10");
  return properties;
}

KafkaFetchWaker::KafkaFetchWaker(const KafkaProperties& properties) {
  for (const auto& [key, value] : properties) {
    if (key == "sasl.username") username_ = value;
    if (key == "sasl.password") password_ = value;
  }
}

void KafkaFetchWaker::on_consumed(rd_kafka_s* consumer, std::size_t value_bytes) {
  ++records_;
  bytes_ += value_bytes;
  if (records_ < prefetch_records / wake_ups_per_queue &&
      bytes_ < prefetch_kib * 1024 / wake_ups_per_queue) {
    return;
  }
  records_ = bytes_ = 0;
  if (has_queue_backoff_property()) return;
  // Setting the same credentials again changes nothing, with or without SASL. It is the one public
  // call that wakes a consumer's broker threads without a request and without discarding records.
  rd_kafka_error_destroy(
      rd_kafka_sasl_set_credentials(consumer, username_.c_str(), password_.c_str()));
}

}  // namespace naru::broker
