#include "broker/sink/kafka/partition_probes.hpp"

namespace naru::broker {

bool PartitionProbes::may_send(std::int32_t partition, Instant now) const {
  const auto found = partitions_.find(partition);
  if (found == partitions_.end()) return true;
  return found->second.in_flight == 0 || now < found->second.proven_until;
}

bool PartitionProbes::on_report(std::int32_t partition, bool is_acknowledged, Instant now) {
  const bool was_blocked = !may_send(partition, now);
  Partition& state = partitions_.at(partition);
  --state.in_flight;
  const bool is_proof = is_acknowledged && partition != unknown_partition;
  state.proven_until = is_proof ? now + proof_lifetime : Instant{};
  return was_blocked;
}

}  // namespace naru::broker
