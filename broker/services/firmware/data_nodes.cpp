// broker/services/firmware/data_nodes.cpp
#include "broker/services/firmware/data_nodes.hpp"

#include "broker/calls/control.hpp"
#include "storage/base/features_6.hpp"

namespace naru::broker {

DataNodes other_data_nodes(Control& control) {
  const std::vector<cluster::MemberRole> roles =
      control.replication().value_or(ReplicationStatus{}).roles;
  const bool has_calls = supports(control.format().version, feature::node_firmware);
  DataNodes nodes;
  for (const MemberFacts& member : control.members()) {
    if (member.number == 0 || member.state == "self") continue;
    if (member.number <= roles.size() && roles[member.number - 1U].is_witness) continue;
    nodes.has_any = true;
    if (member.linked && has_calls) nodes.callable.push_back(member.number);
  }
  return nodes;
}

}  // namespace naru::broker
