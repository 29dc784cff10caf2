// broker/config/fleet_config.cpp
#include "broker/config/fleet_config.hpp"

#include "broker/config/access_options.hpp"
#include "broker/config/config.hpp"
#include "broker/text/ascii_case.hpp"

namespace naru::broker {

// clang-format off
std::vector<OptionRow<Config>> with_fleet_options(std::vector<OptionRow<Config>> rows) {
  using F = FleetConfig;
  rows.insert(rows.end(), {
    access_option<&F::max_devices, Config>({.key = "max_devices", .type = OptionType::integer, .default_text = "200000", .max = 100'000'000, .reloadable = true, .help = "Approximate maximum of devices whose presence is remembered, and of state documents, in the whole cluster. Beyond it the devices that have been offline longest are forgotten, and new state documents are rejected. 0 turns both off."}),
    access_option<&F::device_retention, Config>({.key = "device_retention", .type = OptionType::duration, .default_text = "30d", .min = 1'000, .max = 3650LL * 24 * 3600 * 1000, .reloadable = true, .help = "How long the presence of an offline device without a session is remembered. Its state is kept until it is deleted."}),
    access_option<&F::commands, Config>({.key = "commands", .type = OptionType::boolean, .default_text = "true", .help = "If false, the API accepts no commands, and the topics PREFIX/+/commands/# are ordinary ones."}),
    access_option<&F::command_resend, Config>({.key = "command_resend", .type = OptionType::boolean, .default_text = "false", .reloadable = true, .help = "If true, a device that reconnects gets its delivered commands again, until it replies."}),
    access_option<&F::command_signing_key, Config>({.key = "command_signing_key", .reloadable = true, .help = "File with the Ed25519 private key, in PEM, that signs each command. If not set, commands are not signed."}),
    access_option<&F::aws_iot, Config>({.key = "aws_iot", .type = OptionType::boolean, .default_text = "false", .help = "Serve devices and backends that were written for AWS IoT Core: shadows, jobs, commands, lifecycle events, Basic Ingest and fleet provisioning under $aws/, and publishing over HTTPS."}),
    access_option<&F::chirpstack, Config>({.key = "chirpstack", .type = OptionType::boolean, .default_text = "false", .help = "Treat the LoRaWAN devices behind a ChirpStack network server as devices of the fleet: drop repeated events on application/+/device/+/event/+, record last seen time and state, and send commands as downlinks."}),
    access_option<&F::device_ca, Config>({.key = "device_ca", .help = "Directory with ca.crt and ca.key of the device CA, as 'naru ca init' makes it. Turns on provisioning and revocation. A listener accepts its certificates if cafile includes ca.crt."}),
    access_option<&F::clientid_suffix, Config>({.key = "clientid_suffix", .repeats = true, .help = "A suffix such as -ota. A device whose certificate sets its user name and client id can also connect as its name followed by the suffix, unless that is another device's name. Several programs can then share one certificate."}),
    access_option<&F::dashboard, Config>({.key = "dashboard", .type = OptionType::boolean, .default_text = "true", .help = "Serve the dashboard at / on each http_api listener."}),
    access_option<&F::dashboard_tile_url, Config>({.key = "dashboard_tile_url", .help = "Address of the map's raster tiles, such as https://tiles.example/{z}/{x}/{y}.png. Browsers load them, and everyone who can reach the listener can read this address. If not set, each user can turn on the tiles of OpenStreetMap."}),
    access_option<&F::dashboard_tile_attribution, Config>({.key = "dashboard_tile_attribution", .help = "The credit that the map shows for the tiles, as plain text."}),
  });
  return rows;
}
// clang-format on

// The origin becomes part of a header, so the accepted characters are few.
std::string fault_of_tile_url(std::string_view url) {
  const bool is_http = url.starts_with("http://") || url.starts_with("https://");
  std::string_view rest = is_http ? url.substr(url.find("//") + 2) : std::string_view{};
  if (rest.starts_with("{s}.")) rest.remove_prefix(4);
  const std::string_view host = rest.substr(0, rest.find('/'));
  std::string path{rest.substr(host.size())};
  bool has_coordinates = true;
  for (const std::string_view name : {"{z}", "{x}", "{y}"}) {
    const std::size_t at = path.find(name);
    has_coordinates = has_coordinates && at != std::string::npos;
    if (at != std::string::npos) path.erase(at, name.size());
  }
  const bool is_valid = has_coordinates && !host.empty() && is_alphanumeric_or(host, ".-:") &&
                        is_alphanumeric_or(path, "/.-_~?&=%@+,:");
  return is_valid ? "" : "it must look like https://tiles.example/{z}/{x}/{y}.png";
}

}  // namespace naru::broker
