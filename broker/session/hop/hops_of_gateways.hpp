// broker/session/hop/hops_of_gateways.hpp
//
// The hops of gateways, and of commands that are sent outside a session's queue.
//
// Values that are sent between nodes, so their fields never change.
#pragma once

#include "broker/session/hop/hop_values.hpp"
#include "storage/base/clock.hpp"

namespace naru::broker::hop {

// To the device's lane, and again to each new leader of that lane.
struct GatewayAttach {
  ConnectionId connection = 0;
  Bytes device, gateway, identity, address;
  std::uint8_t protocol = 0;
  WallMillis since = 0;  // Of two gateways, the later one gets the device.
  template <class Archive>
  void fields(Archive& a) {
    a(connection, device, gateway, identity, address, protocol, since);
  }
};

struct GatewayDetach {
  ConnectionId connection = 0;
  Bytes device;
  std::uint8_t reason = 0;
  template <class Archive>
  void fields(Archive& a) {
    a(connection, device, reason);
  }
};

// To the front of a gateway, whose device has moved to another one or was erased.
struct GatewayDropped {
  ConnectionId connection = 0;
  Bytes device;
  WallMillis since = 0;    // Of the attachment that has ended.
  bool is_erased = false;  // Set by an erasure, which ends any attachment of the device.
  template <class Archive>
  void fields(Archive& a) {
    a(connection, device, since, is_erased);
  }
};

// Asks the device's lane for copies of commands.
struct CommandRequest {
  enum class Scope : std::uint8_t {
    open,
    pending,     // Those that are not delivered, or with command_resend not answered.
    unanswered,  // Those that an earlier connection got and did not answer. Once per connection.
  };
  ConnectionId connection = 0;
  Bytes device;
  Scope scope = Scope::open;
  Bytes id{};   // If set, only this command. The answer is an empty copy if it cannot be sent.
  Bytes tag{};  // The copy repeats it.
  template <class Archive>
  void fields(Archive& a) {
    a(connection, device, scope, id, tag);
  }
};

// The front writes it with QoS 0, so no session can send it again without the lane's checks.
struct CommandCopy {
  ConnectionId connection = 0;
  Bytes device, tag;
  Carried message;
  template <class Archive>
  void fields(Archive& a) {
    a(connection, device, tag, message);
  }
};

struct UnreadableReply {
  Bytes device, id, reason;
  template <class Archive>
  void fields(Archive& a) {
    a(device, id, reason);
  }
};

}  // namespace naru::broker::hop
