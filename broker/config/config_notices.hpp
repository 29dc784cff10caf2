// broker/config/config_notices.hpp
//
// What lines of a configuration mean together and its operator may not have meant: nobody can come
// in, a name or client id that one listener proves is taken unproved at another, or a node is not
// among those that found its cluster.
//
// Sans-IO; pure. Called at start, by --check and at a reload. Bounded by the listeners.
#pragma once

#include <string>
#include <vector>

#include "broker/config/config_file.hpp"

namespace naru::broker {

// file: the place of what no single line says.
std::vector<Problem> notices_of_listeners(const Config& config, const std::string& file);
// Names each MQTT listener on which one client can act as another device, with the remedy.
std::vector<Problem> notices_of_impersonation(const Config& config);
std::vector<Problem> notices_of_cluster(const ClusterConfig& cluster);

}  // namespace naru::broker
