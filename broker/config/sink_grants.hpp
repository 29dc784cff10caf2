// broker/config/sink_grants.hpp
//
// The hosts and secrets that the configuration file grants to sinks defined through the API.
//
// No IO. Values. No error repeats a secret.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "storage/base/options.hpp"

namespace naru::broker {

// Part of Config. Each string is the value of one line.
struct SinkGrants {
  std::vector<std::string> api_sink_host, api_sink_secret;
  bool operator==(const SinkGrants&) const = default;
};

// One api_sink_host line.
struct HostGrant {
  std::string pattern;            // For matches_host().
  std::set<std::string> secrets;  // The names of those that the host may receive.
  std::string cafile, aws_metadata_url;
  bool has_node_aws = false;  // Set if the node's own AWS credentials may sign requests to it.
};

struct Config;
std::vector<OptionRow<Config>> with_sink_grant_options(std::vector<OptionRow<Config>> rows);

Result<HostGrant> parse_host_grant(std::string_view line);
std::vector<HostGrant> host_grants(const SinkGrants& grants);  // Leaves out invalid lines.
std::optional<std::string> find_sink_secret(const SinkGrants& grants, std::string_view name);
// Each text begins with the key of the wrong option.
std::vector<std::string> faults_of_sink_secrets(const SinkGrants& grants);

}  // namespace naru::broker
