// The table of sources.

#include <algorithm>

#include "broker/config/source_config.hpp"
#include "broker/sink/sink_record.hpp"
#include "broker/sink/source_record.hpp"

namespace naru::broker {

using enum OptionType;

const std::vector<OptionRow<SourceConfig>>& source_options() {
  using S = SourceConfig;
  // clang-format off
  static const std::vector<OptionRow<S>> rows = with_kafka_access<S>({
    option<&S::from>({.key = "from", .help = "Name of the Kafka topic to consume, starting at the oldest record that the consumer group has not committed."}),
    option<&S::to>({.key = "to", .help = "MQTT topic. A template with ${key} (the record's key) and ${field} or ${field.sub} of a JSON value, such as cars/${key}/inbox."}),
    option<&S::commands>({.key = "commands", .type = boolean, .default_text = "false", .help = "Instead of 'to': treat each record as a command. Its key is the device, and its value is the JSON body of POST /v1/devices/DEVICE/commands."}),
    option<&S::qos>({.key = "qos", .type = integer, .default_text = "1", .max = 2, .help = "QoS of the publishes. QoS 0 messages are not queued for offline clients."}),
    option<&S::retain>({.key = "retain", .type = boolean, .default_text = "false", .help = "Publish as retained messages. A record without a value clears the retained message."}),
    option<&S::expires_after>({.key = "expires_after", .type = duration, .default_text = "0ms", .max = 366LL * 24 * 3600 * 1000, .help = "Message lifetime, counted from the record's timestamp; an older record becomes a dead letter. 0ms for no expiry. Commands use expires_s instead."}),
    option<&S::group>({.key = "group", .help = "Kafka consumer group that stores the offsets. Defaults to naru-NAME. The nodes of a cluster share the group and divide the partitions."}),
    option<&S::in_flight_records>({.key = "in_flight_records", .type = integer, .default_text = "1000", .min = 1, .max = 100'000, .unit = "records", .help = "Maximum records read but not yet processed."}),
    option<&S::session_timeout>({.key = "session_timeout", .type = duration, .default_text = "10s", .min = 1000, .max = 3'600'000, .help = "Time without heartbeats after which Kafka gives this node's partitions to other nodes (session.timeout.ms). Kafka accepts 6s to 30m by default."}),
    option<&S::max_poll_interval>({.key = "max_poll_interval", .type = duration, .default_text = "5m", .min = 3000, .max = 86'400'000, .help = "Time after which a hung source gives up its partitions (max.poll.interval.ms). An idle or paused source keeps them. At least session_timeout."}),
  });
  // clang-format on
  return rows;
}

std::optional<TextFault> fault_in_text(const SourceConfig&, std::string_view key,
                                       std::string_view text) {
  if (key == "brokers") return fault_in_brokers(text);
  // librdkafka would take a name that starts with '^' for a pattern of several topics.
  if (key == "from" && !is_kafka_topic(text)) {
    return TextFault{0,
                     "not a valid Kafka topic name: use letters, digits, '.', '_' and '-', and one "
                     "source for each topic"};
  }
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
    faults.push_back({"to", "commands use their own topic: remove either 'to' or 'commands true'"});
  }
  if (source.max_poll_interval < source.session_timeout) {
    faults.push_back({"source", title + ": max_poll_interval must be at least session_timeout"});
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
  const std::int64_t session_ms = source.session_timeout.count();
  properties.emplace_back("session.timeout.ms", std::to_string(session_ms));
  // A session survives two lost heartbeats. They also announce a rebalance, so they stay frequent.
  const std::int64_t heartbeat_ms = std::min<std::int64_t>(session_ms * 3 / 10, 3000);
  properties.emplace_back("heartbeat.interval.ms", std::to_string(heartbeat_ms));
  properties.emplace_back("max.poll.interval.ms", std::to_string(source.max_poll_interval.count()));
  return properties;
}

}  // namespace naru::broker
