// broker/sink/kafka/kafka_check.hpp
//
// Checks a Kafka sink's brokers, login and topic with a client of its own. Writes nothing.
#pragma once

#include "broker/net/http_client/cancellation.hpp"
#include "broker/sink/kafka/kafka_client.hpp"
#include "storage/base/result.hpp"

namespace naru::broker {

// Blocks for up to ten seconds. `topic` is empty if it depends on the record.
Result<Bytes> check_kafka(const KafkaProperties& properties, BytesView topic,
                          const Cancellation& cancellation);

}  // namespace naru::broker
