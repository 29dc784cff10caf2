// broker/config/cluster_config.hpp
//
// ClusterConfig is the `cluster` section of a configuration: where the nodes of a cluster find one
// another, and what proves that they belong together. Its table is in cluster_options.cpp; the file
// with the keys is read by broker/config/cluster_keys.hpp.
//
// Sans-IO. A value, part of Config. Bounded by cluster::members_most addresses in each list.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/config/access_config.hpp"
#include "broker/config/host_port.hpp"
#include "storage/base/clock.hpp"
#include "storage/base/options.hpp"

namespace naru::broker {

inline constexpr std::uint16_t cluster_port = 7883;  // TCP and UDP.

struct ClusterConfig {
  std::string name;                    // Empty: no cluster, one node on its own.
  HostPort address{{}, cluster_port};  // No host: every address; port 0: any free one.
  std::optional<HostPort> advertise;   // Where others reach it, if that is not there.
  std::vector<HostPort> seeds;
  std::vector<HostPort> members;  // Who founds the cluster where there is none. Seeds, too.
  bool multicast = false;         // Nodes on one LAN find one another without seeds.
  std::string key_file;
  std::uint64_t spool = 0;     // Bytes.
  std::uint16_t replicas = 0;  // 0 if it is not set.
  std::string node_name, zone;
  bool witness = false;
  Millis replace_after{};
  Millis batch_interval{};
  KeyPlaces places;  // "cluster" is the line that opens the section.

  const HostPort& reached_at() const { return advertise ? *advertise : address; }
  // Returns true if a cluster that this node creates is replicated.
  bool founds_replicated() const { return replicas != 1; }
  bool operator==(const ClusterConfig&) const = default;
};

const std::vector<OptionRow<ClusterConfig>>& cluster_options();
std::vector<ConfigFault> faults_of(const ClusterConfig& cluster);  // `at`: a key, or "cluster".
std::string fault_of_cluster_text(std::string_view key, std::string_view text);
// With its port; reads back as the same.
std::string to_string(const HostPort& node);

}  // namespace naru::broker
