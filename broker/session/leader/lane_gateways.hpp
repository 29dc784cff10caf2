// broker/session/leader/lane_gateways.hpp
//
// LaneGateways knows through which gateway each device is attached. Like a connection, an
// attachment is not stored: the gateway's front repeats it to each new leader.
//
// A client with the device's own id takes precedence while it is connected.
//
// No IO. Used on one shard. Owned by LaneParts. Bounded by the devices of the connected gateways.
#pragma once

#include <map>

#include "broker/session/leader/lane_context.hpp"

namespace naru::broker {

struct LaneParts;

class LaneGateways {
 public:
  enum class Role : std::uint8_t {
    gateway,   // The connection speaks the gateway protocol, and gets the device's commands.
    presence,  // It only makes the device connected, and gives way to any gateway.
  };
  struct Attachment {
    Presence presence;  // With the device's id and the gateway's connection.
    Bytes gateway;
    Role role = Role::gateway;
  };
  using Attachments = std::map<Bytes, Attachment, std::less<>>;  // By device.

  LaneGateways(LaneContext& context, LaneParts& parts) : context_(context), parts_(parts) {}

  void on(const hop::GatewayAttach& request) { attach(request, Role::gateway); }
  void attach(const hop::GatewayAttach& request, Role role);
  void on(const hop::GatewayDetach& detach);
  void lose(MemberNumber node);
  // Makes the device present and sends its commands, if its gateway serves it.
  void announce(BytesView device);
  // Ends the attachment without an event, and informs its gateway.
  void drop(BytesView device);

  // Returns null unless the device is connected through an attachment of any role.
  const Attachment* connecting(BytesView device) const;
  // Returns null unless a gateway gets the device's commands now.
  const Attachment* serving(BytesView device) const;
  // Returns the gateway's client id if this connection has attached the device, or an empty string.
  BytesView name_of(BytesView device, ConnectionId connection) const;
  const Attachments& in_lane(LaneId lane) const { return attachments_[lane]; }

 private:
  const Attachment* find(BytesView device) const;

  LaneContext& context_;
  LaneParts& parts_;
  LaneLocal<Attachments> attachments_{context_.leading};
};

}  // namespace naru::broker
