// test/broker/sink/kafka/kafka_scram_test.cpp
//
// Goal: only the versions of librdkafka with the SCRAM defect are blamed for it.
// Method: the versions around the fix.

#include "broker/sink/kafka/kafka_scram.hpp"

#include <catch2/catch.hpp>

namespace naru::broker::kafka_scram_test {

TEST_CASE("The SCRAM defect is described for librdkafka before 2.6.1", "[kafka]") {
  CHECK(describe_scram_defect(0x020002ff).starts_with("librdkafka 2.0.2 cannot log in to Kafka 4"));
  CHECK(describe_scram_defect(0x020600ff).starts_with("librdkafka 2.6.0 "));
  CHECK(describe_scram_defect(0x020601ff).empty());
  CHECK(describe_scram_defect(0x020800ff).empty());
}

}  // namespace naru::broker::kafka_scram_test
