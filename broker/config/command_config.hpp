// broker/config/command_config.hpp
//
// The `command_grant` and `mapping` sections of a configuration, with their option tables and
// checks, and the settings that a shard gets from them.
//
// No IO. Values, part of Config.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "broker/config/access_config.hpp"
#include "storage/base/options.hpp"

namespace naru::broker {

struct Config;
struct FleetSettings;

struct CommandGrantConfig {
  std::string name, username;
  bool local = false;
  std::vector<std::string> match, commands, groups;
  KeyPlaces places;

  bool operator==(const CommandGrantConfig&) const = default;
};

struct MappingConfig {
  std::string name;
  std::vector<std::string> match, commands;
  std::string topic, payload, result, succeeded_when, failed_when, via, availability;
  KeyPlaces places;

  bool operator==(const MappingConfig&) const = default;
};

struct CommandConfig {
  std::vector<CommandGrantConfig> command_grants;
  std::vector<MappingConfig> mappings;  // Those of the file come first.

  bool operator==(const CommandConfig&) const = default;
};

const std::vector<OptionRow<CommandGrantConfig>>& command_grant_options();
const std::vector<OptionRow<MappingConfig>>& mapping_options();

// Returns the first fault of a mapping under this configuration, or nothing.
std::optional<ConfigFault> find_mapping_fault(const MappingConfig& mapping, const Config& config);
std::vector<ConfigFault> faults_of_commands(const Config& config);
// Sets the grants and the mappings. REQUIRES: the configuration has no faults.
void add_command_settings(const Config& config, FleetSettings& settings);

}  // namespace naru::broker
