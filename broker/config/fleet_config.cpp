// broker/config/fleet_config.cpp
#include "broker/config/fleet_config.hpp"

#include "broker/config/access_options.hpp"
#include "broker/config/config.hpp"

namespace naru::broker {

// clang-format off
std::vector<OptionRow<Config>> with_fleet_options(std::vector<OptionRow<Config>> rows) {
  using F = FleetConfig;
  rows.insert(rows.end(), {
    access_option<&F::max_devices, Config>({.key = "max_devices", .type = OptionType::integer, .default_text = "200000", .max = 100'000'000, .reloadable = true, .help = "Approximate maximum of devices whose presence is remembered, and of state documents, in the whole cluster. Beyond it the devices that have been offline longest are forgotten, and new state documents are rejected. 0 turns both off."}),
    access_option<&F::device_retention, Config>({.key = "device_retention", .type = OptionType::duration, .default_text = "30d", .min = 1'000, .max = 3650LL * 24 * 3600 * 1000, .reloadable = true, .help = "How long the presence of an offline device without a session is remembered. Its state is kept until it is deleted."}),
    access_option<&F::commands, Config>({.key = "commands", .type = OptionType::boolean, .default_text = "true", .help = "If false, the API accepts no commands, and the topics PREFIX/+/commands/# are ordinary ones."}),
    access_option<&F::command_signing_key, Config>({.key = "command_signing_key", .reloadable = true, .help = "File with the Ed25519 private key, in PEM, that signs each command. If not set, commands are not signed."}),
  });
  return rows;
}
// clang-format on

}  // namespace naru::broker
