// broker/session/context/delivery_settings.hpp
//
// The options that change how messages are queued and sent, and who may resume a session.
//
// No IO. The base of ShardSettings; a reload replaces it. Defaults: broker/config/.
#pragma once

#include <algorithm>
#include <cstdint>
#include <vector>

#include "broker/session/context/default_expiry.hpp"
#include "storage/base/bytes.hpp"

namespace naru::broker {

struct DeliverySettings {
  // The replicated lanes that queue a payload of at least this size share one copy of it.
  std::uint32_t shared_payload_min = 8 << 10;
  // A lane's log of state changes is compacted only above this size, and in steps of this size.
  std::uint32_t state_log_bytes = 32 << 10;
  std::uint32_t beat_ms = 0;  // See TelemetryBeat; 0 turns it off.
  // Returns the QoS with which a subscription gets a message.
  std::uint8_t delivery_qos(std::uint8_t published, std::uint8_t subscribed) const {
    return upgrades_qos ? subscribed : std::min(published, subscribed);
  }
  bool queues_qos0_for(BytesView client_id) const {
    return queues_qos0 || std::ranges::find(lazy_bridges, client_id) != lazy_bridges.end();
  }
  // Returns true if a publish of any QoS can end up in the queue of any persistent session.
  bool stores_qos0() const { return queues_qos0 || upgrades_qos || !lazy_bridges.empty(); }

  bool upgrades_qos = false;
  bool queues_qos0 = false;
  bool resends_commands = false;     // command_resend
  bool shares_by_publisher = false;  // See PublisherAffinity. A reload does not change it.
  // Cleared on a single node without any authentication. No session has an owner there, not even
  // one that was stored before sessions recorded whether their user was authenticated.
  bool authenticates_users = true;
  bool is_window_configured = false;     // By max_inflight_messages. See InFlight for the defaults.
  std::uint32_t max_inflight_bytes = 0;  // To one client; 0: no limit.
  std::vector<Bytes> lazy_bridges;       // Their local client ids. QoS 0 is queued for them.
  // In the order of the configuration.
  std::vector<DefaultExpiry> default_expiries;
};

}  // namespace naru::broker
