// broker/app/restore_drill.cpp
#include "broker/app/restore_drill.hpp"

#include "broker/app/cluster/cluster_file.hpp"

namespace naru::broker {

void isolate_for_drill(ConfigOutcome& outcome) {
  outcome.config.backup = {};  // The restored copy would take the destination from production.
  ClusterConfig& cluster = outcome.config.cluster;
  if (cluster.name.empty()) return;
  cluster.address = {"127.0.0.1", 0};
  cluster.advertise.reset();
  cluster.seeds.clear();
  cluster.members.clear();
  cluster.multicast = false;
  cluster.replicas = 1;
  const std::string& directory = outcome.config.persistence_location;
  if (!knows_other_members(directory)) return;
  outcome.problems.push_back(
      {Problem::Kind::error, "--drill", 0,
       directory +
           " belongs to a member of a cluster, and would contact the other members; for a drill, "
           "fill an empty directory with `naru cluster restore`"});
}

}  // namespace naru::broker
