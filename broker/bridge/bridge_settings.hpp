// broker/bridge/bridge_settings.hpp
//
// BridgeSettings is what a bridge is told once: where it goes, whom it calls itself, what crosses.
//
// Sans-IO. A value, owned by BridgeCore.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

#include "broker/bridge/topic_rule.hpp"
#include "broker/mqtt/bridge_receipt.hpp"
#include "storage/base/clock.hpp"
#include "storage/base/fault_switch.hpp"

namespace naru::broker {

// Faults that the simulator plants in a bridge, to prove that its checkers find them.
enum class PlantedBridgeFault : std::uint8_t {
  none,
  ack_unanswered,  // The publishes in flight on a lost link count as delivered.
  hide_age,        // A message that has waited is sent as a new one.
};

// How it says CONNECT to the remote broker.
struct Greeting {
  mqtt::Version version = mqtt::Version::v5;
  bool as_bridge = false;  // 3.x: with the bit by which brokers know each other's bridges.
};

// When it connects, and for how long the remote broker keeps its session.
struct BridgeTiming {
  Duration restart_base = Seconds{5};
  Duration restart_most = Seconds{30};  // Equal to the base: always the same.
  Duration stable_after{0};             // A shorter connection does not reset the back-off.
  bool once = false;                    // It is not connected again.
  // A lazy bridge disconnects after idle_timeout, and connects when `threshold` messages wait.
  bool lazy = false;
  Duration idle_timeout = Seconds{60};
  std::uint64_t threshold = 10;
  std::optional<std::uint32_t> session_expiry_s;  // Not set: follows clean_session.
};

struct BridgeSettings : BridgeTiming {
  Bytes name;
  std::vector<TopicRule> topics;
  std::size_t addresses = 1;
  bool round_robin = false;                // Else the first is preferred.
  std::vector<Greeting> greetings = {{}};  // Tried in turn where one is not understood.

  Bytes local_client_id, remote_client_id;
  std::optional<Bytes> remote_user, remote_password;
  bool clean_session = false;            // Towards the remote broker.
  bool local_clean_session = false;      // Towards us.
  std::uint16_t keep_alive_s = 60;       // 0: none.
  std::uint16_t receive_maximum = 1000;  // Publishes in flight from the remote broker.

  bool notifications = true;         // Of its state: "1" or "0", retained.
  bool notifications_local = false;  // Only to us.
  Bytes notification_topic;          // Never empty.

  bool outgoing_retain = true;
  bool attempt_unsubscribe = true;
  std::vector<Bytes> kept_filters;           // Of its session here, as this start has found them.
  std::vector<Bytes> former_remote_filters;  // Of lines that are gone; the remote may have them.
  std::uint32_t packet_size_max = 0;         // Of what goes to the remote broker; 0: its own limit.
  std::uint32_t local_packet_size_max = 2u << 20;
  std::function<mqtt::ReceiptAge(const mqtt::BridgeReceipt&)> age_of;
  // Takes a time that the remote broker has read after `asked_at`.
  std::function<void(Instant asked_at, WallMillis time)> on_remote_time;
  // Call for each queued message that is sent. Returns its mqtt::after_property, or 0.
  std::function<WallMillis(const mqtt::BridgeReceipt&)> date_floor;
  std::vector<Bytes> devices;   // Patterns of the local client ids that it attaches.
  bool relays_commands = true;  // Cleared in a cluster, where the clients can be on other nodes.
  Bytes node;                   // Our id, as broker/mqtt/bridge_path.hpp has it.
  FaultSwitch<PlantedBridgeFault> planted;
};

}  // namespace naru::broker
