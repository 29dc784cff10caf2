// broker/config/join/setup_plan.hpp
//
// Decides which files a machine writes to create or join a cluster. `own` is always the result of
// read_config_sources() on that machine, and has no cluster section. Of `node`, the name, address,
// node name, seeds, zone and witness are used.
//
// No IO. Any thread.
#pragma once

#include <functional>

#include "broker/config/config_file.hpp"
#include "broker/config/join/join_offer.hpp"

namespace naru::broker {

struct SetupPlan {
  std::vector<std::string> directories;  // That must exist even without a file.
  // The file with the cluster section is the last, so a node has the section only with all else.
  std::vector<SourceFile> files;
};

// Adds the key file and a cluster section to the machine's own configuration.
SetupPlan plan_cluster_section(const std::vector<SourceFile>& own, const ClusterConfig& node,
                               const std::vector<Bytes>& keys);

using PathExists = std::function<bool(const std::string& path)>;

// Takes over a member's configuration and files. The machine keeps its data directory, socket and
// log, and those TLS certificates and files outside the configuration directory that it has.
// The configuration's files are the last of the plan. An offer without keys gives no key file.
SetupPlan plan_copied_config(const std::vector<SourceFile>& own, const ClusterConfig& node,
                             const JoinOffer& offer, const PathExists& exists);

}  // namespace naru::broker
