// broker/replication/log/replica_set.cpp
#include "broker/replication/log/replica_set.hpp"

#include <algorithm>
#include <utility>

namespace naru::broker {

ReplicaSet::ReplicaSet(ReplicationHost& host, const ReplicationSettings& settings,
                       FrameOutbox& outbox, StoredLogs& logs,
                       const std::vector<StateMachine*>& machines, Rng& rng)
    : host_(host),
      settings_(settings),
      outbox_(outbox),
      writer_(host, settings, replicas_, logs),
      payloads_(outbox, logs.payloads) {
  for (GroupId id = 0; id < cluster::group_count; ++id) {
    const raft::Index applied = logs.groups[id].applied;
    replicas_.push_back(
        {raft::Group{settings.raft, std::move(logs.groups[id]), rng.fork(), host.now()},
         *machines[id], LogPositions{applied}});
  }
}

Replica& ReplicaSet::touch(GroupId id) {
  Replica& replica = replicas_[id];
  idle_until_ = {};
  if (!std::exchange(replica.is_touched, true)) touched_.push_back(id);
  return replica;
}

void ReplicaSet::erase(GroupId id) {
  Replica& replica = touch(id);
  replica.group.erase(host_.now());
  replica.work.erases = true;
  replica.has_partial_copy = replica.is_damaged = false;
}

void ReplicaSet::on_outcomes(const std::vector<storage::CommitOutcome>& outcomes) {
  for (const GroupId id : writer_.on_outcomes(outcomes)) touch(id);
}

void ReplicaSet::on_contacts(MemberNumber from, const std::vector<peer::Report::Contact>& contacts,
                             Instant now) {
  for (const peer::Report::Contact& each : contacts)
    replicas_[each.group].group.on_contact(from, each.term, each.is_leader, now);
}

void ReplicaSet::on_rests(MemberNumber from, const peer::Rests& rests, Instant now) {
  for (const peer::Rests::Group& each : rests.groups)
    replicas_[each.group].group.on_rest(from, each.position, now);
}

void ReplicaSet::suspect(MemberNumber peer) {
  idle_until_ = {};
  for (Replica& replica : replicas_) replica.group.suspect(peer, host_.now());
}

// Followers can answer and store nothing. The lane's records would pile up on its shard, until
// backpressure stopped the other lanes too. A new term is served only once it can commit.
void ReplicaSet::step_down_if_blocked(Replica& replica, Instant now) const {
  raft::Group& group = replica.group;
  const bool waits = group.accepts_proposals() && group.commit() >= group.term_start() &&
                     group.commit() < group.log().last().index;
  const raft::Index awaited = waits ? group.commit() + 1 : 0;
  if (std::exchange(replica.awaited, awaited) != awaited) replica.awaited_since = now;
  // Entries that wait for a slow link will be committed.
  const auto is_congested = [this](const raft::FollowerProgress& each) {
    return host_.now() - each.heard() < settings_.raft.election_timeout &&
           !host_.has_room(each.node());
  };
  if (!waits || now - replica.awaited_since < 4 * settings_.raft.election_timeout) return;
  if (std::ranges::any_of(group.followers(), is_congested)) {
    replica.awaited_since = now;
  } else {
    group.step_down(now);
  }
}

// A node whose disk is stalled or full could send heartbeats for ever and commit nothing. It gives
// up its lanes and does not campaign.
void ReplicaSet::tick_groups(Instant now, bool can_write) {
  idle_until_ = now + settings_.raft.election_timeout / 2;
  for (GroupId id = 0; id < cluster::group_count; ++id) {
    Replica& replica = replicas_[id];
    raft::Group& group = replica.group;
    const raft::Group::Role role = group.role();
    if (can_write) {
      group.tick(now);
      step_down_if_blocked(replica, now);
    } else if (role != raft::Group::Role::follower) {
      // A lane with one voter has no other node to go to.
      group.log().configuration().voters.size() > 1 ? group.step_down(now) : group.tick(now);
    }
    idle_until_ = std::min(idle_until_, replica.awaited != 0 ? now : group.next_deadline());
    if (replica.has_work() || group.role() != role) touch(id);
  }
}

void ReplicaSet::tick(bool compacts) {
  const Instant now = host_.now();
  const bool can_write = !is_stalled();
  if (compacts || now >= idle_until_ || !can_write) tick_groups(now, can_write);
  ++ticks_;
  payloads_.tick();
  writer_.tick(compacts);
}

std::vector<GroupId> ReplicaSet::flush() {
  const std::function<bool(raft::Node)> has_room = [this](raft::Node to) {
    return host_.has_room(to);
  };
  std::vector<GroupId> touched = touched_;
  touched_.clear();
  for (const GroupId id : touched) {
    Replica& replica = replicas_[id];
    replica.is_touched = false;
    if (replica.group.take_messages(outgoing_, has_room)) touch(id);
    for (raft::Outgoing& each : outgoing_) {
      if (const auto* const append = std::get_if<raft::Append>(&each.message))
        payloads_.send_ahead(each.to, id, *append);
      outbox_.add_raft(each.to, id, each.message);
    }
    outgoing_.clear();
    writer_.mark(id);
  }
  outbox_.flush();
  return touched;
}

}  // namespace naru::broker
