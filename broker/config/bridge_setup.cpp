// broker/config/bridge_setup.cpp
#include "broker/config/bridge_setup.hpp"

#include <fstream>
#include <sstream>

#include "broker/mqtt/bridge_path.hpp"
#include "broker/mqtt/filters.hpp"
#include "broker/text/digest.hpp"

namespace naru::broker {

namespace {

std::vector<Greeting> greetings_of(const BridgeConfig& one) {
  using mqtt::Version;
  std::vector<Greeting> greetings;
  const auto add_3 = [&](Version version) {
    if (one.try_private) greetings.push_back({version, true});
    greetings.push_back({version, false});
  };
  switch (one.protocol) {
    case BridgeProtocol::any:
      greetings.push_back({Version::v5, false});
      if (one.devices.empty()) add_3(Version::v3_1_1);  // A gateway needs MQTT 5.
      break;
    case BridgeProtocol::v5: greetings.push_back({Version::v5, false}); break;
    case BridgeProtocol::v3_1_1: add_3(Version::v3_1_1); break;
    case BridgeProtocol::v3_1: add_3(Version::v3_1); break;
  }
  return greetings;
}

}  // namespace

std::vector<HostPort> bridge_hosts(const BridgeConfig& one) {
  std::vector<HostPort> hosts;
  for (const std::string& line : one.addresses) {
    for (HostPort& each : parse_hosts(line).value_or(std::vector<HostPort>{}))
      hosts.push_back(std::move(each));
  }
  return hosts;
}

BridgeSettings bridge_settings(const Config& config, const BridgeConfig& one, std::uint64_t node) {
  BridgeSettings settings;
  settings.name = one.name;
  for (const std::string& text : one.topics) settings.topics.push_back(*TopicRule::parse(text));
  settings.addresses = bridge_hosts(one).size();
  settings.round_robin = one.round_robin;
  settings.greetings = greetings_of(one);
  settings.local_client_id = local_id(one);
  settings.remote_client_id = remote_id(one);
  if (!one.remote_username.empty()) settings.remote_user = one.remote_username;
  if (settings.remote_user && !one.remote_password.empty())
    settings.remote_password = one.remote_password;
  settings.clean_session = one.cleansession;
  settings.local_clean_session = one.local_cleansession.value_or(one.cleansession);
  settings.keep_alive_s = one.keepalive_interval;
  const RestartTimes times = parse_restart(one.restart_timeout).value_or(RestartTimes{});
  settings.restart_base = times.base;
  settings.restart_most = times.most;
  settings.stable_after = times.stable;
  settings.once = one.start_type == BridgeStart::once;
  settings.lazy = is_lazy(config, one);
  settings.idle_timeout = Seconds{one.idle_timeout};
  settings.threshold = one.threshold;
  // A lazy bridge must connect before its queue is full.
  if (config.max_queued_bytes != 0) settings.threshold = 1;
  if (config.max_queued_messages != 0 && config.max_queued_messages / 2 < settings.threshold) {
    settings.threshold = (config.max_queued_messages + 1) / 2;
  }
  if (one.protocol == BridgeProtocol::v5) settings.session_expiry_s = one.session_expiry;
  settings.receive_maximum = one.receive_maximum;
  settings.notifications = one.notifications;
  settings.notifications_local = one.notifications_local_only;
  settings.notification_topic =
      one.notification_topic.empty()
          ? "$SYS/broker/connection/" + settings.remote_client_id + "/state"
          : one.notification_topic;
  settings.outgoing_retain = one.outgoing_retain;
  settings.attempt_unsubscribe = one.attempt_unsubscribe;
  settings.packet_size_max = one.max_packet_size;
  settings.local_packet_size_max = config.max_packet_size;
  settings.node = mqtt::node_text(node ^ loop_salt(config));
  settings.devices = one.devices;
  settings.relays_commands = config.cluster.name.empty();
  return settings;
}

std::vector<Bytes> bridged_states(const Config& config) {
  std::vector<Bytes> filters;
  for (const BridgeConfig& one : config.bridges) {
    std::vector<Bytes> incoming;
    bool sends_updates = false;
    for (const std::string& line : one.topics) {
      const TopicRule rule = *TopicRule::parse(line);
      const Bytes filter = rule.filter(Side::local);
      if (!filter.starts_with("$state/")) continue;
      if (rule.leads_from(Side::remote)) incoming.push_back(filter);
      sends_updates |=
          rule.leads_from(Side::local) && mqtt::filters_overlap(filter, "$state/+/update");
    }
    if (sends_updates) filters.insert(filters.end(), incoming.begin(), incoming.end());
  }
  return filters;
}

std::vector<Bytes> bridged_sends(const Config& config) {
  std::vector<Bytes> filters;
  for (const BridgeConfig& one : config.bridges) {
    for (const std::string& line : one.topics) {
      const TopicRule rule = *TopicRule::parse(line);
      Bytes filter = rule.local_prefix + rule.pattern;
      if (rule.leads_from(Side::local) && filter.starts_with("$commands/"))
        filters.push_back(std::move(filter));
    }
  }
  return filters;
}

std::uint64_t loop_salt(const Config& config) {
  Bytes logins;
  for (const BridgeConfig& one : config.bridges) {
    std::ostringstream certificate;
    certificate << std::ifstream{one.certfile}.rdbuf();
    logins +=
        remote_id(one) + '\n' + one.remote_username + '\n' + one.psk_identity + certificate.str();
  }
  if (logins.empty()) return 0;
  const Bytes digest = hmac_sha256("loop", logins);
  return ByteReader{digest}.u64();
}

}  // namespace naru::broker
