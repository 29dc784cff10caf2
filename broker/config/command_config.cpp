// broker/config/command_config.cpp
#include "broker/config/command_config.hpp"

#include "broker/config/config.hpp"
#include "broker/fleet/mapping/mapping.hpp"
#include "broker/mqtt/command_address.hpp"
#include "broker/session/command/command_grant.hpp"
#include "broker/session/context/fleet_settings.hpp"

namespace naru::broker {
namespace {

constexpr std::size_t command_grants_max = 1'024;

// A proxy on this machine brings the clients of other machines, and a browser those of any site.
bool is_local_listener(const ListenerConfig& listener) {
  const bool is_for_browsers = listener.protocol != ListenerProtocol::mqtt;
  return !is_for_browsers && listener.proxy_version == 0 && listener.bind_interface.empty() &&
         (listener.is_unix || is_loopback(listener.address));
}

ConfigFault fault_of_section(const std::string& title, const KeyPlaces& places,
                             std::string_view key, const std::string& text) {
  const SourceLine* const place = find_place(places, key);
  return {title, title + ": " + text, place != nullptr ? *place : SourceLine{}};
}

std::optional<ConfigFault> find_grant_fault(const CommandGrantConfig& grant, const Config& config) {
  const auto fault = [&grant](std::string_view key, const char* text) {
    return fault_of_section("command_grant " + grant.name, grant.places, key, text);
  };
  if (grant.username.empty() != grant.local)
    return fault("local", "it needs either 'username NAME' or 'local true'");
  if (!grant.local && !is_grantable_user(grant.username)) {
    return fault("username",
                 "the user name must have at most 200 bytes without '/', '+' and '#', and must not "
                 "begin with '$'");
  }
  if (grant.local && std::ranges::none_of(config.listeners, is_local_listener)) {
    return fault("local",
                 "local needs a listener on 127.0.0.1, ::1 or a Unix socket, without WebSocket or "
                 "the PROXY protocol; or name a user");
  }
  if (!std::ranges::all_of(grant.match, is_device_pattern))
    return fault("match", "match must be a pattern without '/', '+' and '#', such as car-*");
  const auto is_one_name = [](const std::string& name) {
    return name.find_first_of("*, ") == std::string::npos;
  };
  if (!std::ranges::all_of(grant.commands, is_one_name))
    return fault("command", "give each command on a line of its own, without '*'");
  if (!grant.groups.empty() && grant.commands.empty())
    return fault("group", "group needs command; a grant of all commands has all groups");
  return std::nullopt;
}

MappingText text_of_mapping(const MappingConfig& each) {
  return {each.name,   each.match,          each.commands,    each.topic, each.payload,
          each.result, each.succeeded_when, each.failed_when, each.via,   each.availability};
}

}  // namespace

// clang-format off
const std::vector<OptionRow<CommandGrantConfig>>& command_grant_options() {
  static const std::vector<OptionRow<CommandGrantConfig>> rows = {
    option<&CommandGrantConfig::username>({.key = "username", .help = "The authenticated MQTT user that may send commands by publishing."}),
    option<&CommandGrantConfig::local>({.key = "local", .type = OptionType::boolean, .default_text = "false", .help = "In place of username: grant this to every client without an authenticated user on a listener that is bound to 127.0.0.1, ::1 or a Unix socket, and has neither WebSocket nor the PROXY protocol."}),
    option<&CommandGrantConfig::match>({.key = "match", .repeats = true, .help = "Pattern of the devices that it may command, such as car-*. Defaults to all devices."}),
    option<&CommandGrantConfig::commands>({.key = "command", .repeats = true, .help = "A command name that it may send. Defaults to all names."}),
    option<&CommandGrantConfig::groups>({.key = "group", .repeats = true, .help = "With command: a group that these commands may have."}),
  };
  return rows;
}

const std::vector<OptionRow<MappingConfig>>& mapping_options() {
  static const std::vector<OptionRow<MappingConfig>> rows = {
    option<&MappingConfig::match>({.key = "match", .repeats = true, .help = "Pattern of the devices to which the mapping applies, such as plug*."}),
    option<&MappingConfig::commands>({.key = "command", .repeats = true, .help = "A command name to which it applies. Defaults to all names."}),
    option<&MappingConfig::topic>({.key = "topic", .help = "Template of the topic on which the device gets the command, such as cmnd/${device}/POWER."}),
    option<&MappingConfig::payload>({.key = "payload", .help = "Template of the payload. Defaults to the command's payload, with a string unquoted."}),
    option<&MappingConfig::result>({.key = "result", .help = "Topic filter of the message that is the result. One level may be ${device}. If not set, a command never succeeds."}),
    option<&MappingConfig::succeeded_when>({.key = "succeeded_when", .help = "Condition on such a message that makes the command succeeded."}),
    option<&MappingConfig::failed_when>({.key = "failed_when", .help = "Condition that makes it failed. It is checked first."}),
    option<&MappingConfig::via>({.key = "via", .help = "User name and client id of the program that serves these devices, such as zigbee2mqtt. If not set, each device connects with its own id."}),
    option<&MappingConfig::availability>({.key = "availability", .help = "With via: topic filter on which that program reports a device as online or offline. One level must be ${device}."}),
  };
  return rows;
}
// clang-format on

// A topic that depends on the command's values is checked again for each command.
std::optional<ConfigFault> find_mapping_fault(const MappingConfig& mapping, const Config& config) {
  const std::string title = "mapping " + mapping.name;
  BytesView at;
  const Result<Mapping> compiled = Mapping::compile(text_of_mapping(mapping), &at);
  if (!compiled) return fault_of_section(title, mapping.places, at, compiled.error().text);
  if (!parse_command_topic(config.command_prefix, mapping.topic)) return std::nullopt;
  return fault_of_section(title, mapping.places, "topic",
                          "topic: it is reserved for the broker's own commands");
}

std::vector<ConfigFault> faults_of_commands(const Config& config) {
  std::vector<ConfigFault> faults;
  for (const CommandGrantConfig& each : config.command_grants) {
    if (auto fault = find_grant_fault(each, config)) faults.push_back(std::move(*fault));
  }
  for (const MappingConfig& each : config.mappings) {
    if (auto fault = find_mapping_fault(each, config)) faults.push_back(std::move(*fault));
  }
  if (config.command_grants.size() > command_grants_max)
    faults.push_back({"", "there can be at most 1,024 sections command_grant"});
  if (config.mappings.size() > mappings_max)
    faults.push_back({"", "there can be at most 256 mappings"});
  if (!config.commands && !(config.command_grants.empty() && config.mappings.empty()))
    faults.push_back({"commands", "a command_grant or a mapping needs 'commands true'"});
  return faults;
}

void add_command_settings(const Config& config, FleetSettings& settings) {
  CommandGrants grants;
  for (const CommandGrantConfig& each : config.command_grants) {
    grants.grants.push_back(
        {each.local ? Bytes{local_user} : each.username, each.match, each.commands, each.groups});
  }
  for (std::size_t number = 0; number < config.listeners.size(); ++number) {
    if (is_local_listener(config.listeners[number]))
      grants.local_listeners.push_back(static_cast<std::uint16_t>(number));
  }
  if (!grants.grants.empty())
    settings.command_grants = std::make_shared<const CommandGrants>(std::move(grants));
  if (config.mappings.empty()) return;
  std::vector<Mapping> mappings;
  mappings.reserve(config.mappings.size());
  for (const MappingConfig& each : config.mappings)
    mappings.push_back(Mapping::compile(text_of_mapping(each)).value());
  settings.mappings = std::make_shared<const MappingSet>(std::move(mappings));
  settings.result_topics =
      std::make_shared<const std::vector<ResultTopic>>(settings.mappings->result_topics());
}

}  // namespace naru::broker
