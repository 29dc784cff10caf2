// broker/config/delivery_config.cpp
#include "broker/config/delivery_config.hpp"

#include <algorithm>

#include "broker/config/access_options.hpp"
#include "broker/config/config.hpp"
#include "broker/config/expiry_config.hpp"
#include "storage/base/limits.hpp"

namespace naru::broker {

// clang-format off
std::vector<OptionRow<Config>> with_delivery_options(std::vector<OptionRow<Config>> rows) {
  using D = DeliveryConfig;
  rows.insert(rows.end(), {
    access_option<&D::queue_qos0_messages, Config>({.key = "queue_qos0_messages", .type = OptionType::boolean, .default_text = "false", .reloadable = true, .help = "Queue QoS 0 messages for persistent sessions and bridges while they are offline. A bridge always queues them for a topic line with QoS 1 or 2. They count towards the queue limits and are still sent at most once."}),
    access_option<&D::default_message_expiry, Config>({.key = "default_message_expiry", .reloadable = true, .repeats = true, .help = "FILTER DURATION or FILTER never: the Message Expiry Interval of queued and retained messages that state none, from 1s to 366d. The first of at most 100 lines that matches the topic decides. Stream records, device state and commands are not affected."}),
    access_option<&D::upgrade_outgoing_qos, Config>({.key = "upgrade_outgoing_qos", .type = OptionType::boolean, .default_text = "false", .reloadable = true, .help = "Send each message with the QoS of the subscription, even if it was published with a lower one. The MQTT specification does not allow this."}),
    access_option<&D::max_inflight_bytes, Config>({.key = "max_inflight_bytes", .type = OptionType::bytes, .default_text = "0", .max = 4'000'000'000, .reloadable = true, .help = "No further QoS 1 or 2 message is sent to a client while those in flight have this many bytes of topic and payload. 0 sets no limit for MQTT 5, and one that follows the speed of the link for MQTT 3.x. A persistent session never has more than 1M."}),
    access_option<&D::shared_subscription_strategy, Config>({.key = "shared_subscription_strategy", .type = OptionType::word, .default_text = "round_robin", .words = "round_robin by_publisher", .help = "Choose the member of a shared subscription that gets a message. round_robin takes the members in turn. by_publisher keeps each publisher on one member, which gets its messages in order."}),
  });
  return rows;
}
// clang-format on

DeliverySettings delivery_settings(const Config& config) {
  DeliverySettings settings;
  settings.upgrades_qos = config.upgrade_outgoing_qos;
  settings.resends_commands = config.command_resend;
  settings.queues_qos0 = config.queue_qos0_messages;
  settings.shares_by_publisher =
      config.shared_subscription_strategy == SharingStrategy::by_publisher;
  settings.is_window_configured = config.max_inflight_messages != 0;
  settings.max_inflight_bytes = config.max_inflight_bytes;
  settings.default_expiries = parse_default_expiries(config.default_message_expiry);
  const auto authenticates = [&config](const ListenerConfig& one) {
    return proves_users(config, one) || one.use_identity_as_username || one.use_subject_as_username;
  };
  // Another node of a cluster may have other listeners.
  settings.authenticates_users = !config.cluster.name.empty() || !config.clientid_suffix.empty() ||
                                 std::ranges::any_of(config.listeners, authenticates);
  for (const BridgeConfig& bridge : config.bridges) {
    if (is_lazy(config, bridge)) settings.lazy_bridges.push_back(local_id(bridge));
  }
  return settings;
}

void fit_packet_size(Config& config) {
  const auto& written = config.places.by_key;
  if (written.contains("max_packet_size") || !written.contains("message_size_limit")) return;
  constexpr std::uint64_t beside_payload = limits::string_bytes + limits::property_bytes + 16;
  const std::uint64_t ceiling =
      config.cluster.name.empty() ? limits::packet_bytes : limits::packet_bytes_of_nodes;
  const std::uint64_t needed =
      config.message_size_limit == 0 ? ceiling : config.message_size_limit + beside_payload;
  config.max_packet_size =
      std::max(config.max_packet_size, static_cast<std::uint32_t>(std::min(needed, ceiling)));
}

}  // namespace naru::broker
