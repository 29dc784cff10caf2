// broker/config/api_config.hpp
//
// What follows from `protocol http_api` in a configuration.
//
// No IO. Any thread.
#pragma once

#include "broker/config/config_file.hpp"

namespace naru::broker {

// Returns true if no other machine can reach the listener.
bool is_local_only(const ListenerConfig& listener);
std::vector<ConfigFault> faults_of_api_listener(const ListenerConfig& listener);
// Warns of each API listener that other machines can reach without TLS.
std::vector<Problem> notices_of_api_listeners(const Config& config, const std::string& file);

}  // namespace naru::broker
