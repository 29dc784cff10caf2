#include "broker/sink/kafka/kafka_fetch_watch.hpp"

#include <utility>

#include <librdkafka/rdkafka.h>

namespace naru::broker {

namespace {

constexpr std::int16_t fetch_api_key = 1;
// librdkafka fetches again at once, but waits 500 ms after an error (fetch.error.backoff.ms).
constexpr std::chrono::milliseconds fetch_pause_max{250};
// Kafka answers within 500 ms (fetch.wait.max.ms). A large response may take longer to arrive.
constexpr std::chrono::milliseconds fetch_round_trip_max{800};
constexpr std::chrono::microseconds transfer_time_per_byte{50};

rd_kafka_resp_err_t intercept_response(rd_kafka_t*, int, const char*, std::int32_t broker,
                                       std::int16_t api_key, std::int16_t, std::int32_t,
                                       std::size_t bytes, std::int64_t round_trip_us,
                                       rd_kafka_resp_err_t error, void* watch) {
  if (api_key == fetch_api_key) {
    static_cast<KafkaFetchWatch*>(watch)->on_fetch_response(
        broker, error != RD_KAFKA_RESP_ERR_NO_ERROR, bytes,
        std::chrono::microseconds{round_trip_us});
  }
  return RD_KAFKA_RESP_ERR_NO_ERROR;
}

rd_kafka_resp_err_t intercept_new_client(rd_kafka_t* client, const rd_kafka_conf_t*, void* watch,
                                         char*, std::size_t) {
  return rd_kafka_interceptor_add_on_response_received(client, "naru", &intercept_response, watch);
}

}  // namespace

void KafkaFetchWatch::install(rd_kafka_conf_s& conf) {
  rd_kafka_conf_interceptor_add_on_new(&conf, "naru", &intercept_new_client, this);
}

void KafkaFetchWatch::on_fetch_response(std::int32_t broker, bool has_failed, std::size_t bytes,
                                        std::chrono::microseconds round_trip) {
  const auto now = std::chrono::steady_clock::now();
  const std::lock_guard lock{mutex_};
  const auto previous = answered_at_.extract(broker);
  if (has_failed) return;
  answered_at_[broker] = now;
  const auto transfer = transfer_time_per_byte * static_cast<std::int64_t>(bytes);
  const bool is_unbroken = previous && now - round_trip - previous.mapped() <= fetch_pause_max &&
                           round_trip <= fetch_round_trip_max + transfer;
  if (!is_unbroken) interrupted_brokers_.insert(broker);
}

std::vector<std::int32_t> KafkaFetchWatch::take_interrupted(const rd_kafka_message_s* message) {
  std::vector<std::int32_t> partitions;
  const std::int32_t sender = message == nullptr ? -1 : rd_kafka_message_broker_id(message);
  if (sender >= 0 && std::exchange(broker_of_partition_[message->partition], sender) != sender) {
    partitions.push_back(message->partition);
  }
  const std::lock_guard lock{mutex_};
  if (interrupted_brokers_.empty()) return partitions;
  for (const auto& [partition, broker] : broker_of_partition_) {
    if (interrupted_brokers_.contains(broker)) partitions.push_back(partition);
  }
  interrupted_brokers_.clear();
  return partitions;
}

}  // namespace naru::broker
