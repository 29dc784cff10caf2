// broker/config/bridge_setup.hpp
//
// Makes the settings of the bridges, and what the shards must know of them, from a configuration.
//
// Any thread. loop_salt() and bridge_settings() read the bridges' certificate files.
#pragma once

#include "broker/bridge/bridge_settings.hpp"
#include "broker/config/config.hpp"

namespace naru::broker {

// Returns the hosts of all its address lines, in order.
std::vector<HostPort> bridge_hosts(const BridgeConfig& one);
// The caller adds the filters of earlier runs, and the clocks. REQUIRES: `one` has no faults.
BridgeSettings bridge_settings(const Config& config, const BridgeConfig& one, std::uint64_t node);

// Returns the local filters under $state/ of the bridges that also send updates of the state.
std::vector<Bytes> bridged_states(const Config& config);
// Returns the local filters under $commands/ whose messages a bridge forwards to its remote broker.
std::vector<Bytes> bridged_sends(const Config& config);
// Pis with copies of one SD card share their node id, but not how their bridges log in.
std::uint64_t loop_salt(const Config& config);

}  // namespace naru::broker
