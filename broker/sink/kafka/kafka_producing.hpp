// broker/sink/kafka/kafka_producing.hpp
//
// How a record of a sink becomes one of Kafka's, and what Kafka's answers mean to the sink.
//
// Edge. Lives on the sink's thread; a KafkaWatch is owned by its target.
#pragma once

#include <optional>

#include "broker/sink/kafka/kafka_client.hpp"
#include "broker/sink/sink_core.hpp"
#include "broker/sink/sink_record.hpp"
#include "broker/sink/sink_target.hpp"

namespace naru::broker {

// Why it can never be sent; empty: it may.
Bytes fault_of(const SinkRecord& record);
// Hands a copy to the client; its report has the slot. Returns librdkafka's code.
int produce(rd_kafka_s* client, const SinkRecord& record, std::size_t slot);
std::size_t slot_of(const rd_kafka_message_s& report);
// Returns true if librdkafka reports success only because Kafka accepted a later batch of the
// partition. That proves nothing if Kafka had no state for the producer (partition_probes.hpp).
bool is_only_inferred(const rd_kafka_message_s& report);
// Nothing where the code says nothing about the record.
std::optional<Refusal> refusal_of(int code);
// The properties of a producer that puts records together like that.
KafkaProperties with_batches(KafkaProperties properties, const SinkBatches& batches);

// Whether Kafka is there, while a target has nothing under way that would show it.
class KafkaWatch {
 public:
  explicit KafkaWatch(bool is_there) : is_there_(is_there), is_in_doubt_(!is_there) {}

  void doubt() { is_in_doubt_ = true; }
  // Tells the target's owner what has changed. Waits for an answer, as reaches_cluster() does.
  void look(KafkaClient& client, SinkTargetOwner& owner);

 private:
  bool is_there_, is_in_doubt_;
};

}  // namespace naru::broker
