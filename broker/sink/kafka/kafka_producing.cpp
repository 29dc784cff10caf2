#include "broker/sink/kafka/kafka_producing.hpp"

#include <algorithm>

#include <librdkafka/rdkafka.h>

namespace naru::broker {

namespace {

rd_kafka_headers_t* headers_of(const SinkRecord& record) {
  const storage::MessageView& view = record.message->view();
  rd_kafka_headers_t* const headers = rd_kafka_headers_new(8);
  const auto add = [headers](BytesView name, BytesView value) {
    rd_kafka_header_add(headers, name.data(), static_cast<ssize_t>(name.size()), value.data(),
                        static_cast<ssize_t>(value.size()));
  };
  add("sequence", std::to_string(record.sequence));
  add("epoch", std::to_string(view.stamp.epoch));
  add("publish", std::to_string(view.stamp.publish));
  add("received_at", std::to_string(view.stamp.received_at));
  add("topic", view.topic);
  add("client_id", view.sender);
  if (record.parts > 1) {
    add("part", std::to_string(record.part));
    add("parts", std::to_string(record.parts));
  }
  for (const auto& [name, value] : record.headers) add(name, value);
  return headers;
}

}  // namespace

Bytes fault_of(const SinkRecord& record) {
  if (!record.fault.empty() || is_kafka_topic(record.topic)) return record.fault;
  return "'" + record.topic + "' is not a valid Kafka topic name";
}

int produce(rd_kafka_s* client, const SinkRecord& record, std::size_t slot) {
  const storage::MessageView& view = record.message->view();
  rd_kafka_headers_t* const headers = headers_of(record);
  const rd_kafka_resp_err_t code = rd_kafka_producev(
      client, RD_KAFKA_V_TOPIC(record.topic.c_str()),
      RD_KAFKA_V_KEY(record.key.data(), record.key.size()),
      RD_KAFKA_V_VALUE(const_cast<char*>(view.payload.data()), view.payload.size()),
      RD_KAFKA_V_TIMESTAMP(static_cast<std::int64_t>(view.stamp.received_at)),
      RD_KAFKA_V_HEADERS(headers), RD_KAFKA_V_MSGFLAGS(RD_KAFKA_MSG_F_COPY),
      RD_KAFKA_V_OPAQUE(reinterpret_cast<void*>(slot)), RD_KAFKA_V_END);
  if (code != RD_KAFKA_RESP_ERR_NO_ERROR) rd_kafka_headers_destroy(headers);
  return code;
}

std::size_t slot_of(const rd_kafka_message_s& report) {
  return reinterpret_cast<std::uintptr_t>(report._private);
}

bool is_only_inferred(const rd_kafka_message_s& report) {
  return report.err == RD_KAFKA_RESP_ERR_NO_ERROR && report.offset == RD_KAFKA_OFFSET_INVALID;
}

std::optional<Refusal> refusal_of(int code) {
  switch (code) {
    case RD_KAFKA_RESP_ERR_MSG_SIZE_TOO_LARGE:
    case RD_KAFKA_RESP_ERR_RECORD_LIST_TOO_LARGE:
    case RD_KAFKA_RESP_ERR_INVALID_MSG:
    case RD_KAFKA_RESP_ERR_INVALID_MSG_SIZE:
    case RD_KAFKA_RESP_ERR_INVALID_TIMESTAMP:
    case RD_KAFKA_RESP_ERR_INVALID_RECORD:
#if RD_KAFKA_VERSION >= 0x020400ff
    // A valid record in a refused batch. Older versions give it the code of the invalid record.
    case RD_KAFKA_RESP_ERR__INVALID_DIFFERENT_RECORD:
#endif
    case RD_KAFKA_RESP_ERR_POLICY_VIOLATION: return Refusal::together;
    case RD_KAFKA_RESP_ERR__UNKNOWN_TOPIC:
    case RD_KAFKA_RESP_ERR__UNKNOWN_PARTITION:
    case RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART:
    case RD_KAFKA_RESP_ERR_TOPIC_EXCEPTION:
    case RD_KAFKA_RESP_ERR_TOPIC_AUTHORIZATION_FAILED: return Refusal::homeless;
    default: return std::nullopt;
  }
}

KafkaProperties with_batches(KafkaProperties properties, const SinkBatches& batches) {
  if (batches.single) {
    properties.emplace_back("batch.num.messages", "1");
    properties.emplace_back("linger.ms", "0");
  } else if (batches.halvings != 0) {
    const auto largest = std::ranges::find(properties, std::string{"message.max.bytes"},
                                           &KafkaProperties::value_type::first);
    const std::uint64_t bytes =
        largest == properties.end() ? 1'000'000 : std::stoull(largest->second);
    properties.emplace_back("batch.size",
                            std::to_string(std::max<std::uint64_t>(1, bytes >> batches.halvings)));
  }
  return properties;
}

void KafkaWatch::look(KafkaClient& client, SinkTargetOwner& owner) {
  constexpr Millis every{100};
  if (!is_in_doubt_) return;
  const bool was_there = std::exchange(is_there_, client.reaches_cluster());
  is_in_doubt_ = !is_there_;
  if (!is_there_) client.look_again(every);
  if (is_there_ && !was_there) owner.on_target_ready({});
  if (was_there && !is_there_) owner.on_target_away();
}

}  // namespace naru::broker
