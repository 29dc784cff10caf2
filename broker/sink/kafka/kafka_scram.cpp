#include "broker/sink/kafka/kafka_scram.hpp"

#include <librdkafka/rdkafka.h>

namespace naru::broker {

std::string describe_scram_defect(int version) {
  constexpr int first_fixed = 0x02060100;
  if (version >= first_fixed) return {};
  const auto part = [version](int shift) { return std::to_string(version >> shift & 0xff); };
  return "librdkafka " + part(24) + "." + part(16) + "." + part(8) +
         " cannot log in to Kafka 4 with SCRAM, even with the right password; for Kafka 4, install "
         "librdkafka 2.6.1 or later, or use 'sasl_mechanism plain' with 'tls true'";
}

std::string describe_scram_defect() { return describe_scram_defect(rd_kafka_version()); }

}  // namespace naru::broker
