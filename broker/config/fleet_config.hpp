// broker/config/fleet_config.hpp
//
// FleetConfig has the options of presence, device state, commands, provisioning and the dashboard.
//
// No IO. A value, part of Config.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "storage/base/clock.hpp"
#include "storage/base/options.hpp"

namespace naru::broker {

struct FleetConfig {
  std::uint64_t max_devices = 0;
  Millis device_retention{0};
  std::string command_signing_key;  // A path; empty if commands are not signed.
  bool commands = true;
  bool command_resend = false;
  bool aws_iot = false;
  bool chirpstack = false;
  std::string device_ca;  // A directory; empty if there is no device CA.
  std::vector<std::string> clientid_suffix;
  bool dashboard = true;
  std::string dashboard_tile_url, dashboard_tile_attribution;

  bool operator==(const FleetConfig&) const = default;
};

struct Config;
std::vector<OptionRow<Config>> with_fleet_options(std::vector<OptionRow<Config>> rows);

// Returns an error message, or an empty string.
std::string fault_of_tile_url(std::string_view url);

}  // namespace naru::broker
