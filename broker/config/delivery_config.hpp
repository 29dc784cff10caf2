// broker/config/delivery_config.hpp
//
// DeliveryConfig has the options that change how messages are queued and sent.
//
// No IO. A value, part of Config.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "broker/session/context/delivery_settings.hpp"
#include "storage/base/options.hpp"

namespace naru::broker {

enum class SharingStrategy : std::uint8_t { round_robin, by_publisher };

struct DeliveryConfig {
  bool queue_qos0_messages = false;
  bool upgrade_outgoing_qos = false;
  std::uint32_t max_inflight_bytes = 0;
  SharingStrategy shared_subscription_strategy = SharingStrategy::round_robin;
  std::vector<std::string> default_message_expiry;  // See expiry_config.hpp.

  bool operator==(const DeliveryConfig&) const = default;
};

struct Config;
std::vector<OptionRow<Config>> with_delivery_options(std::vector<OptionRow<Config>> rows);
DeliverySettings delivery_settings(const Config& config);
// Raises a max_packet_size that is not written, so that a written message_size_limit can be
// reached.
void fit_packet_size(Config& config);

}  // namespace naru::broker
