// broker/bridge/bridge_requests.hpp
//
// What a bridge asks of its own broker besides MQTT. Values. Any thread.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <vector>

#include "broker/mqtt/types.hpp"
#include "storage/base/bytes.hpp"

namespace naru::broker {

// With its topic on this broker.
struct BridgeMessage {
  Bytes topic, properties, payload;
  std::optional<std::uint32_t> expiry{};
  mqtt::Qos qos = mqtt::Qos::at_least_once;
  bool retain = false;
};

// A message of the bridge's queue that must become a dead letter before it is acknowledged.
struct Undeliverable {
  mqtt::PacketId packet_id = 0;
  BridgeMessage message;
  Bytes sender, reason;
};

// How far the queue of our session has got, in its numbers.
struct QueuePlace {
  std::uint64_t acked_through = 0, last = 0;
};

struct ClientQuery {
  std::vector<Bytes> patterns;      // Of the client ids to list.
  std::map<Bytes, Bytes> commands;  // By device, the topic of its next command.
};

struct ClientSurvey {
  // Of the subscribers to a command: the most levels that one of their filters has before a `#`.
  struct FilterDepths {
    std::size_t ready = 0, offline = 0;
  };

  // A logger must not use up the command of a program that is offline.
  bool is_ready(const Bytes& device) const {
    const auto found = depths.find(device);
    return ready.contains(device) &&
           (found == depths.end() || found->second.ready >= found->second.offline);
  }

  // By client id: its connection, and whether it subscribes to its delta.
  std::map<Bytes, std::pair<std::uint64_t, bool>> clients;
  std::set<Bytes> ready;  // The devices whose next command a client would take now.
  std::map<Bytes, FilterDepths> depths{};  // By device, unless its command's topic is reserved.
  std::uint64_t drops = 0;  // Since the start, of messages that may have been for a bridge.
};

struct CommandHandover {
  Bytes device, id;
  BridgeMessage message;
};

}  // namespace naru::broker
