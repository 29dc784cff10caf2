// broker/sink/kafka/kafka_token.hpp
//
// KafkaToken is what SASL OAUTHBEARER shows to Kafka: a token that somebody else keeps fresh in a
// file, as Kubernetes does with those of its service accounts.
//
// Edge: reads a file. Lives on the thread of whoever connects. Bounded by limits::token_bytes.
// Spec: RFC 7628, RFC 7519.
#pragma once

#include <string>

#include "storage/base/clock.hpp"

namespace naru::broker {

struct KafkaToken {
  std::string text;
  std::string subject;  // The claim "sub" of a JWT, or else "naru".
  // In Unix milliseconds; librdkafka reads the file again after four fifths of the time until then.
  // It is the claim "exp" of a JWT. Any other token is opaque, and is read every ten seconds.
  std::int64_t ends_at = 0;
  std::string fault;  // Why it cannot be used; empty: it can.
};

KafkaToken read_kafka_token(const std::string& file);
// The same of its text.
KafkaToken parse_kafka_token(std::string text, WallMillis now);

}  // namespace naru::broker
