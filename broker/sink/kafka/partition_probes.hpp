// broker/sink/kafka/partition_probes.hpp
//
// PartitionProbes decides when a producer may have several records in flight to a partition of one
// topic. The caller asks may_send(), and passes on each record that it sends and each report.
//
// A Kafka broker that has no state for a producer in a partition accepts any sequence number
// (KAFKA-15591). If it rejects the first batch and accepts the second, the first is lost or comes
// out of order. The state is missing for a new producer, partition or topic, and it expires. So a
// partition gets a single record, the probe, unless it has just acknowledged one.
//
// Sans-IO. Lives on the sink's thread. Owned by KafkaSendQueue. Bounded by the topic's partitions.
#pragma once

#include <cstdint>
#include <map>

#include "storage/base/clock.hpp"

namespace naru::broker {

class PartitionProbes {
 public:
  // Stands for every partition while their number is not known. It only ever gets probes.
  static constexpr std::int32_t unknown_partition = -1;
  // How long an acknowledgement counts as proof that the partition has the producer's state.
  static constexpr Seconds proof_lifetime{1};

  bool may_send(std::int32_t partition, Instant now) const;
  void on_sent(std::int32_t partition) { ++partitions_[partition].in_flight; }
  // Returns true if may_send() was false before this report, so that records may be waiting.
  bool on_report(std::int32_t partition, bool is_acknowledged, Instant now);

 private:
  struct Partition {
    std::uint64_t in_flight = 0;
    Instant proven_until{};
  };

  std::map<std::int32_t, Partition> partitions_;
};

}  // namespace naru::broker
