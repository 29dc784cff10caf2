// broker/session/context/published_command.hpp
//
// A publish that asks for a command, and the answer to it. It is not a message: the front gives it
// to the node's API, which stores the command as it does for an HTTP client.
//
// No IO. Values.
#pragma once

#include <memory>
#include <optional>

#include "broker/mqtt/types.hpp"
#include "broker/session/command/command_grant.hpp"
#include "broker/session/command/command_sender.hpp"
#include "broker/session/hop/hop_values.hpp"

namespace naru::broker {

inline constexpr std::size_t published_command_bytes = std::size_t{1} << 20;  // As an HTTP body.
inline constexpr std::size_t response_topic_bytes = 512, correlation_data_bytes = 256;

struct PublishedCommand {
  ConnectionId connection = 0;
  mqtt::Qos qos = mqtt::Qos::at_most_once;
  mqtt::PacketId packet_id = 0;
  bool is_resent = false;  // The DUP flag.
  Bytes topic, payload, address;
  MqttSender sender;  // Its user is empty if the client can have no grant.
  std::shared_ptr<const CommandGrants> grants;
  std::uint64_t age_ms = 0;                 // As the publish states it, and behind a pause.
  std::optional<std::uint32_t> expiry_s{};  // Its Message Expiry Interval.
  Instant arrival;
  // Set if the acknowledgement cannot state a refusal. A limit that passes then pauses the sender.
  bool waits_for_room = false;
  std::weak_ptr<void> open_connection{};  // Expires when the connection ends.
};

struct CommandAnswer {
  // unspecified_error means that the command may have been stored. Any other failure is a refusal.
  mqtt::ReasonCode reason = mqtt::ReasonCode::unspecified_error;
  Bytes text = "the outcome is unknown; publish it on $commands/DEVICE/send with this id";
  Bytes id{};  // That of the API request, which the broker may have chosen.
  // Set if the refusal says nothing about an earlier publish of the same command.
  bool ignores_ledger = false;
  Duration paused{};  // How long the request has waited for a quota.
};

}  // namespace naru::broker
