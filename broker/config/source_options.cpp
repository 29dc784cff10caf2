// The table of sources.

#include "broker/config/source_config.hpp"
#include "broker/connector/source_record.hpp"

namespace naru::broker {

using enum OptionType;

const std::vector<OptionRow<SourceConfig>>& source_options() {
  using S = SourceConfig;
  // clang-format off
  static const std::vector<OptionRow<S>> rows = with_kafka_access<S>({
    option<&S::from>({.key = "from", .help = "The topic there whose records it publishes, from the oldest that its group has not done with."}),
    option<&S::to>({.key = "to", .help = "The MQTT topic: text with ${key} (the record's key) and ${field} or ${field.sub} of a JSON value, for instance cars/${key}/inbox."}),
    option<&S::commands>({.key = "commands", .type = boolean, .default_text = "false", .help = "In the place of 'to': each record is a command for the device that its key names, with the JSON of POST /v1/devices/DEVICE/commands as value."}),
    option<&S::qos>({.key = "qos", .type = integer, .default_text = "1", .max = 2, .help = "Of the publishes. What has QoS 0 is stored for nobody."}),
    option<&S::retain>({.key = "retain", .type = boolean, .default_text = "false", .help = "Whether the newest of each topic is kept for who subscribes later. A record without a value clears it."}),
    option<&S::expires_after>({.key = "expires_after", .type = duration, .default_text = "0ms", .max = 366LL * 24 * 3600 * 1000, .help = "How long after a record was made its message is of use; an older one becomes a dead letter. 0ms: for ever. Commands have expires_s."}),
    option<&S::group>({.key = "group", .help = "The consumer group, which remembers there how far it is; not set: naru-NAME. The nodes of a cluster share it, and the partitions."}),
    option<&S::in_flight_records>({.key = "in_flight_records", .type = integer, .default_text = "1000", .min = 1, .max = 100'000, .unit = "records", .help = "Read and not done with yet."}),
  });
  // clang-format on
  return rows;
}

std::optional<TextFault> fault_in_text(const SourceConfig&, std::string_view key,
                                       std::string_view text) {
  if (key == "brokers") return fault_in_brokers(text);
  TextFault fault;
  return key != "to" || SourceTopic::parse(text, fault) ? std::nullopt : std::optional{fault};
}

std::vector<ConfigFault> faults_of(const SourceConfig& source) {
  std::vector<ConfigFault> faults;
  const std::string title = "source " + source.name;
  if (source.brokers.empty()) faults.push_back({"source", title + " has no 'brokers HOST:PORT'"});
  if (source.from.empty()) faults.push_back({"source", title + " has no 'from TOPIC'"});
  if (source.to.empty() && !source.commands) {
    faults.push_back({"source", title + " has no 'to TOPIC', and no 'commands true'"});
  }
  if (!source.to.empty() && source.commands) {
    faults.push_back({"to", "commands have a topic of their own: remove 'to', or 'commands true'"});
  }
  for (ConfigFault& fault : faults_of_access(source)) faults.push_back(std::move(fault));
  return faults;
}

std::vector<std::pair<std::string, std::string>> kafka_properties(const SourceConfig& source,
                                                                  const std::string& node) {
  auto properties = access_properties(source);
  properties.emplace_back("group.id", source.group.empty() ? "naru-" + source.name : source.group);
  // Who comes back within the session's time has its partitions at once.
  properties.emplace_back("group.instance.id", "naru-" + source.name + "-" + node);
  return properties;
}

}  // namespace naru::broker
