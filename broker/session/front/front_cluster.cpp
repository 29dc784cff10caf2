// Front's part that lives with nodes that come and go. What belongs to a clean session is here and
// goes on; a lasting one, and a will, are with the leader of the client's lane.

#include "broker/mqtt/topics.hpp"
#include "broker/session/context/command_topic.hpp"
#include "broker/session/context/group_identity.hpp"
#include "broker/session/front/answers.hpp"
#include "broker/session/front/connection_values.hpp"
#include "broker/session/front/front.hpp"

namespace naru::broker {

namespace {

constexpr BytesView leader_away = "the node that keeps its session cannot be reached";
constexpr BytesView leader_new = "its session has moved to another node; it can connect again";
constexpr unsigned epoch_bits = 40;  // As in an epoch that a leader gives.

bool needs_no_leader(const Connection& c) {
  return c.clean_start && c.granted_expiry_s == 0 && !c.has_will;
}

}  // namespace

// Who brings nothing and leaves nothing behind may come in; the leader hears of it when it is back.
void Front::attach_alone(Connection& c) {
  if (!needs_no_leader(c)) {
    ++counters_.refused_connects;
    return refuse(c, ReasonCode::server_unavailable, leader_away);
  }
  // What the older one has sent and nobody has read yet must not come behind this one's.
  if (Connection* const older = connections_.find_unled(c.client_id)) {
    end(*older, ReasonCode::session_taken_over);
  }
  connections_.add_unled(c);
  const std::uint64_t number = c.id & ((std::uint64_t{1} << epoch_bits) - 1);
  const std::uint64_t epoch = std::uint64_t{settings_.incarnation} << epoch_bits | number;
  output_.hops[settings_.place()].emplace_back(
      hop::Attached{c.id, hop::AttachResult::accepted, false, 0, epoch});
}

void Front::leaders_changed(const ClusterView& before) {
  const auto was = [&](LaneId lane) {
    return before.leaders.empty() ? place_of(before.member, settings_.shard_of_lane(lane))
                                  : before.leaders[lane];
  };
  const auto came = [&](LaneId lane) {
    return settings_.leader_of(lane) != nowhere && settings_.leader_of(lane) != was(lane);
  };
  // Groups that were told of a member by way of a node that is gone will not answer.
  const auto joins_lost = [&](Connection& c) {
    std::vector<mqtt::PacketId> lost;
    for (const auto& [id, joining] : c.joining) {
      for (const auto& [place, row] : joining.groups) {
        const LaneId lane = lane_of_group(row.filter);
        if (was(lane) != nowhere && settings_.leader_of(lane) != was(lane)) lost.push_back(id);
      }
    }
    return lost;
  };
  std::vector<Connection*> alone;  // When it is known who is here by the same client id.
  const auto lose_leader = [&](Connection& c) {
    const bool is_away = settings_.leader_of(c.lane) == nowhere;
    if (c.state == Connection::State::attaching && is_away && needs_no_leader(c)) {
      alone.push_back(&c);
    } else if (c.state == Connection::State::attaching) {
      close(c);  // It may have a session now, or not: a refusal would say that it has none.
    } else if (c.session != 0 || c.has_will) {
      end(c, ReasonCode::server_busy, is_away ? leader_away : leader_new);
    }
  };
  connections_.clear_unled();
  for (const auto& connection : connections_) {
    Connection& c = *connection;
    if (settings_.cluster.can_publish() && c.subscribes_open == 0) c.packet_waits = false;
    if (!c.is_in()) continue;
    if (was(c.lane) != nowhere && settings_.leader_of(c.lane) != was(c.lane)) lose_leader(c);
    // It comes in without the leader, which is back before it is in.
    const bool is_alone = c.state == Connection::State::attaching && was(c.lane) == nowhere;
    if (c.state != Connection::State::live && !is_alone) continue;
    if (settings_.leader_of(c.lane) == nowhere) {
      c.presence_open = false;
      connections_.add_unled(c);
    }
    for (const mqtt::PacketId id : joins_lost(c)) on(hop::GroupJoined{c.id, id});
    if (came(c.lane)) {
      c.presence_open = true;
      to_leader(c.lane).emplace_back(hop::Present{attach_of(c)});
      if (c.session == 0 && any_brings_command(c.filters, command_topic(settings_.command_prefix,
                                                                        c.client_id, "x"))) {
        to_leader(c.lane).emplace_back(hop::CommandOffer{c.client_id, c.id});
      }
    }
    for (const FilterView& row : c.filters) {
      if (mqtt::is_shared(row.filter) && came(lane_of_group(row.filter))) {
        tell_group(c, MemberState::connected, row.row(), 0);
      }
    }
  }
  for (Connection* const each : alone) attach_alone(*each);
}

}  // namespace naru::broker
