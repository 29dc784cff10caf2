// broker/sink/kafka/kafka_check.cpp
#include "broker/sink/kafka/kafka_check.hpp"

#include <algorithm>
#include <span>

#include <librdkafka/rdkafka.h>
#include <boost/asio/io_context.hpp>

namespace naru::broker {
namespace {

struct LastKafkaError final : KafkaClientOwner {
  Bytes text;

  void on_events() override {}
  void on_trouble(BytesView why) override { text = why; }
  void on_fatal(int, BytesView why) override { text = why; }
};

Result<Bytes> judge_metadata(const rd_kafka_metadata_t& metadata, BytesView topic) {
  const Bytes reached = "Kafka accepts the connection";
  if (topic.empty()) return reached + "; topics depend on the records, and were not checked";
  const std::span topics{metadata.topics, static_cast<std::size_t>(metadata.topic_cnt)};
  if (std::ranges::any_of(topics, [&](const auto& each) { return each.topic == topic; })) {
    return reached + ", and has the topic; the permission to write shows only with a record";
  }
  return Error{Errc::not_found, "the topic " + Bytes{topic} +
                                    " does not exist or access to it is denied; that is harmless "
                                    "only if Kafka creates topics automatically"};
}

}  // namespace

Result<Bytes> check_kafka(const KafkaProperties& properties, BytesView topic,
                          const Cancellation& cancellation) {
  constexpr int attempt_ms = 2'000, attempts = 5;
  boost::asio::io_context unused;
  LastKafkaError error;
  KafkaClient client{unused, error, KafkaClient::Role::producer, properties};
  if (client.get() == nullptr) return Error{Errc::invalid, client.fault()};
  client.poll();  // Obtains the token.
  for (int attempt = 0; attempt < attempts && error.text.empty(); ++attempt) {
    if (cancellation.is_cancelled()) return Error{Errc::unavailable, "the test was cancelled"};
    // All topics, because asking for one could create it.
    const rd_kafka_metadata_t* metadata = nullptr;
    if (rd_kafka_metadata(client.get(), 1, nullptr, &metadata, attempt_ms) ==
        RD_KAFKA_RESP_ERR_NO_ERROR) {
      Result<Bytes> outcome = judge_metadata(*metadata, topic);
      rd_kafka_metadata_destroy(metadata);
      return outcome;
    }
    client.poll();
  }
  return Error{Errc::io, error.text.empty() ? "no Kafka broker has responded" : error.text};
}

}  // namespace naru::broker
