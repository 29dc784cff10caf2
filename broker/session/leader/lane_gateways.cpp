// broker/session/leader/lane_gateways.cpp
#include "broker/session/leader/lane_gateways.hpp"

#include "broker/session/leader/lane_parts.hpp"

namespace naru::broker {

const LaneGateways::Attachment* LaneGateways::find(BytesView device) const {
  const Attachments& all = attachments_.of(device);
  const auto found = all.find(device);
  return found == all.end() ? nullptr : &found->second;
}

const LaneGateways::Attachment* LaneGateways::connecting(BytesView device) const {
  const Attachment* const found = find(device);
  return found != nullptr && parts_.clients.find(device) == nullptr ? found : nullptr;
}

const LaneGateways::Attachment* LaneGateways::serving(BytesView device) const {
  const Attachment* const found = connecting(device);
  return found != nullptr && found->role == Role::gateway ? found : nullptr;
}

BytesView LaneGateways::name_of(BytesView device, ConnectionId connection) const {
  const Attachment* const found = find(device);
  return found != nullptr && found->presence.connection == connection ? found->gateway
                                                                      : BytesView{};
}

void LaneGateways::attach(const hop::GatewayAttach& request, Role role) {
  const Attachment* const older = find(request.device);
  if (older != nullptr && older->presence.connection != request.connection) {
    if (older->role == Role::gateway && older->presence.connected_at > request.since) {
      return context_.to_front(
          request.connection,
          hop::GatewayDropped{request.connection, request.device, request.since});
    }
    context_.notify(&DeviceEvents::on_disconnected,
                    hop::Detach{older->presence.connection, request.device, false, taken_over, {}});
    const Presence& former = older->presence;
    context_.to_front(former.connection,
                      hop::GatewayDropped{former.connection, request.device, former.connected_at});
  }
  attachments_.of(request.device)[request.device] = {{.client_id = request.device,
                                                      .connection = request.connection,
                                                      .protocol = request.protocol,
                                                      .connected_at = request.since,
                                                      .address = request.address,
                                                      .identity = request.identity},
                                                     request.gateway,
                                                     role};
  announce(request.device);
}

void LaneGateways::announce(BytesView device) {
  if (connecting(device) == nullptr) return;
  Presence& presence = attachments_.of(device).find(device)->second.presence;
  presence.epoch = parts_.clients.next_epoch(context_.led(cluster::lane_of(device)));
  context_.notify(&DeviceEvents::on_connected, presence);
  if (serving(device) == nullptr) return;
  context_.notify(&DeviceEvents::on_resumed, device);
  parts_.copies.on({presence.connection, Bytes{device}, hop::CommandRequest::Scope::pending});
}

void LaneGateways::on(const hop::GatewayDetach& detach) {
  if (name_of(detach.device, detach.connection).empty()) return;
  context_.notify(&DeviceEvents::on_disconnected,
                  hop::Detach{detach.connection, detach.device, false, detach.reason, {}});
  attachments_.of(detach.device).erase(detach.device);
}

void LaneGateways::drop(BytesView device) {
  const auto ended = attachments_.of(device).extract(Bytes{device});
  if (ended.empty()) return;
  const Presence& presence = ended.mapped().presence;
  context_.to_front(presence.connection, hop::GatewayDropped{presence.connection, ended.key(),
                                                             presence.connected_at, true});
}

void LaneGateways::lose(MemberNumber node) {
  std::vector<hop::GatewayDetach> lost;
  attachments_.each([&](const Attachments& all) {
    for (const auto& [device, each] : all) {
      const ConnectionId connection = each.presence.connection;
      if (member_of(place_of(connection)) == node)
        lost.push_back({connection, device, node_stopped});
    }
  });
  for (const hop::GatewayDetach& each : lost) {
    if (context_.decides(cluster::lane_of(each.device))) {
      on(each);
    } else {  // The lane's next sweep of presence records the end.
      attachments_.of(each.device).erase(each.device);
    }
  }
}

}  // namespace naru::broker
