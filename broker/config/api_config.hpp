// broker/config/api_config.hpp
//
// What follows from `protocol http_api` in a configuration.
//
// No IO. Any thread.
#pragma once

#include "broker/config/config_file.hpp"

namespace naru::broker {

std::vector<ConfigFault> faults_of_api_listener(const ListenerConfig& listener);
// Warns of each API listener that other machines can reach without TLS.
std::vector<Problem> notices_of_api_listeners(const Config& config, const std::string& file);

// Returns "audit", or "naru-audit" if a rule of the operator writes to a stream of that name.
std::string audit_stream_name(const Config& config);
// Defines the audit stream if there is an API listener and no section for the stream.
void add_audit_stream(Config& config);
// Returns an empty string if the audit stream is not defined.
std::string audit_stream_of(const Config& config);

}  // namespace naru::broker
