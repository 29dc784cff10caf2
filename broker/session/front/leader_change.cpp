#include "broker/session/front/leader_change.hpp"

#include "broker/mqtt/topics.hpp"
#include "broker/session/context/bridge_lock_id.hpp"
#include "broker/session/context/group_identity.hpp"
#include "broker/session/front/connection_values.hpp"
#include "broker/session/front/name_sharing.hpp"

namespace naru::broker {

namespace {

constexpr BytesView leader_moved = "the session has moved to another node; reconnect";

}  // namespace

void LeaderChange::apply() {
  const ShardSettings& settings = context_.settings;
  disconnector_.recent_detaches().each(context_.now, [this](LaneId lane, const auto& again) {
    if (has_new_leader(lane)) context_.to_leader(lane).emplace_back(again);
  });
  context_.connections.clear_unled();
  for (const auto& connection : context_.connections) {
    Connection& c = *connection;
    const bool has_started = before_.is_starting && !settings.cluster.is_starting;
    const bool has_caught_up = before_.is_late && !settings.cluster.is_late;  // QoS 0 may pass.
    if (has_started || has_caught_up ||
        (settings.cluster.can_publish() && c.subscriptions.pending_subscribes == 0)) {
      c.reading.unblock(ReadBlock::packet_order);
    }
    if (!c.is_accepted()) continue;
    if (has_new_leader(c.lane)) context_.traffic.plan_report(c, context_.now);
    if (context_.connections.is_companion(c)) {
      announce_devices(c);
      continue;
    }
    if (has_lost_leader(c.lane)) on_leader_lost(c);
    // Accepted without a leader; its Attached is still in this shard's queue.
    const bool is_attaching_alone =
        c.state == Connection::State::attaching && old_leader(c.lane) == nowhere;
    if (!c.is_live() && !is_attaching_alone) continue;
    if (settings.leader_of(c.lane) == nowhere) {
      c.reading.unblock(ReadBlock::presence);
      context_.connections.add_unled(c);
    }
    if (is_bridge_lock(c.client_id, c.peer.address)) resumption_.watch_bridge_lock(c);
    finish_lost_joins(c);
    announce(c);
  }
  for (Connection* const c : to_attach_) handshake_.attach_without_leader(*c);
}

Place LeaderChange::old_leader(LaneId lane) const {
  if (!before_.leaders.empty()) return before_.leaders[lane];
  return place_of(before_.member, context_.settings.shard_of_lane(lane));
}

bool LeaderChange::has_lost_leader(LaneId lane) const {
  return old_leader(lane) != nowhere && context_.settings.leader_of(lane) != old_leader(lane);
}

bool LeaderChange::has_new_leader(LaneId lane) const {
  const Place leader = context_.settings.leader_of(lane);
  return leader != nowhere && leader != old_leader(lane);
}

void LeaderChange::on_leader_lost(Connection& c) {
  const bool has_no_leader = context_.settings.leader_of(c.lane) == nowhere;
  const bool is_attaching = c.state == Connection::State::attaching;
  if (is_attaching && has_no_leader && needs_no_leader(c)) {
    to_attach_.push_back(&c);
  } else if (is_attaching) {
    // The old leader may have stored a session, and a failure CONNACK would deny that.
    disconnector_.close(c);
  } else if ((c.is_persistent() || c.handshake.has_will) && !resumption_.suspend(c)) {
    disconnector_.disconnect(c, mqtt::ReasonCode::server_busy,
                             has_no_leader ? leader_unreachable : leader_moved);
  }
}

// A group whose leader was lost will not answer the member's announcement.
void LeaderChange::finish_lost_joins(Connection& c) {
  std::vector<mqtt::PacketId> lost;
  for (const auto& [id, join] : c.subscriptions.joins) {
    for (const auto& [index, row] : join.groups) {
      if (has_lost_leader(lane_of_group(row.filter))) lost.push_back(id);
    }
  }
  for (const mqtt::PacketId id : lost) subscriptions_.on(hop::GroupJoined{c.id, id});
}

// Reports the connection to the new leaders of its lane, its groups and its attached devices.
void LeaderChange::announce(Connection& c) {
  if (has_new_leader(c.lane) && c.is_suspended()) {
    resumption_.request(c);
  } else if (has_new_leader(c.lane)) {
    c.reading.block(ReadBlock::presence);
    context_.to_leader(c.lane).emplace_back(
        hop::Present{NameSharing{context_, disconnector_}.introduction_of(c)});
    context_.offer_commands(c);
  }
  for (const FilterView& row : c.subscriptions.filters) {
    if (mqtt::is_shared(row.filter) && has_new_leader(lane_of_group(row.filter))) {
      subscriptions_.announce_member(c, MemberState::connected, row.row());
    }
  }
  announce_devices(c);
}

void LeaderChange::announce_devices(Connection& c) {
  if (!c.gateway) return;
  for (const auto& [device, since] : c.gateway->devices) {
    if (has_new_leader(cluster::lane_of(device))) gateways_.announce(c, device, since);
  }
}

}  // namespace naru::broker
