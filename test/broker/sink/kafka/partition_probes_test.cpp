// test/broker/sink/kafka/partition_probes_test.cpp
//
// Goal: a partition has several records in flight only just after it has acknowledged one.
// Method: sends and reports at chosen times.

#include "broker/sink/kafka/partition_probes.hpp"

#include <catch2/catch.hpp>

namespace naru::broker::partition_probes_test {

TEST_CASE("A partition gets one record until it has acknowledged one", "[kafka]") {
  const Instant now{Seconds{100}};
  PartitionProbes probes;
  REQUIRE(probes.may_send(0, now));
  probes.on_sent(0);
  CHECK_FALSE(probes.may_send(0, now));
  CHECK(probes.may_send(1, now));

  const bool is_acknowledged = GENERATE(false, true);
  CHECK(probes.on_report(0, is_acknowledged, now));
  REQUIRE(probes.may_send(0, now));
  probes.on_sent(0);
  CHECK(probes.may_send(0, now) == is_acknowledged);
  CHECK_FALSE(probes.may_send(0, now + PartitionProbes::proof_lifetime));
}

TEST_CASE("An acknowledgement proves nothing while the partition is unknown", "[kafka]") {
  const Instant now{Seconds{100}};
  PartitionProbes probes;
  probes.on_sent(PartitionProbes::unknown_partition);
  probes.on_report(PartitionProbes::unknown_partition, true, now);
  probes.on_sent(PartitionProbes::unknown_partition);
  CHECK_FALSE(probes.may_send(PartitionProbes::unknown_partition, now));
}

}  // namespace naru::broker::partition_probes_test
