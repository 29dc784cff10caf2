// broker/replication/placement/leadership.cpp
#include "broker/replication/placement/leadership.hpp"

#include <algorithm>
#include <utility>

#include "broker/session/context/planted_fault.hpp"

namespace naru::broker {

Leadership::Leadership(ReplicationHost& host, const ReplicationSettings& settings,
                       ReplicaSet& replicas, std::deque<LaneReplica>& lanes,
                       const cluster::Directory& directory)
    : host_(host),
      settings_(settings),
      replicas_(replicas),
      lanes_(lanes),
      directory_(directory),
      own_(cluster::group_count),
      known_(cluster::group_count),
      peers_{{settings.self(), {}}},
      pause_{host.now()} {}

bool Leadership::serves(GroupId id, raft::Term term) const {
  return known_[id].leader == settings_.self() && own_[id].term == term;
}

// ---- this node's groups ------------------------------------------------------------------------

bool Leadership::should_lead(GroupId id) const {
  const Replica& replica = replicas_[id];
  const bool is_current = replica.applied() >= replica.group.term_start() ||
                          settings_.planted == PlantedFault::serve_before_applied;
  return replica.group.accepts_proposals() && is_current &&
         replica.group.term() >= known_[id].claim.term &&
         (id == cluster::cluster_log || !lanes_.empty());
}

raft::Term Leadership::term_to_serve(GroupId id) const {
  return should_lead(id) ? replicas_[id].group.term() : 0;
}

bool Leadership::is_quiet_since(std::uint64_t resignation) const {
  return std::ranges::all_of(peers_,
                             [&](const auto& each) { return each.second.seen >= resignation; });
}

void Leadership::update(const std::vector<GroupId>& touched) {
  std::vector<std::pair<GroupId, raft::Term>> prepared;
  for (const GroupId id : touched) {
    Own& own = own_[id];
    const raft::Term term = term_to_serve(id);
    if (own.term != 0 && own.term != term) resign(id);
    if (own.term != 0 || term == 0 || !is_quiet_since(own.resigned_at)) continue;
    own.term = term;
    // A lane's shard records a loss. In the cluster log, an empty entry ends the restore.
    if (id == cluster::cluster_log && replicas_[id].group.must_record_loss())
      replicas_.touch(id).group.propose(nullptr, 0);
    if (id != cluster::cluster_log) {
      const auto loaded = std::make_shared<LoadedLane>(lanes_[id].lead(term));
      loaded->lost_at = directory_.groups[id].lost_at;
      loaded->is_rolled_back = replicas_[id].group.must_record_loss();
      host_.prepare_lane(loaded);
    }
    prepared.emplace_back(id, term);
  }
  announce();
  if (prepared.empty()) return;
  // Another shard may use the view before the lane's own shard does, which must have the lane then.
  use_view([this, prepared = std::move(prepared)] {
    for (const auto& [id, term] : prepared) {
      if (own_[id].term == term) promote(id);
    }
    announce();
  });
}

void Leadership::promote(GroupId id) {
  if (!should_lead(id)) return;  // The next update resigns.
  set_leader(id, settings_.self());
  set_claim(id, claim_of(id));
  are_claims_changed_ = true;
}

void Leadership::resign(GroupId id) {
  own_[id].term = 0;
  if (known_[id].leader != settings_.self()) {
    if (id != cluster::cluster_log) host_.discard_lane(id);
    return;
  }
  resignations_ = announced_resignations_ + 1;
  own_[id].resigned_at = resignations_;
  set_leader(id, 0);
  are_claims_changed_ = true;
}

peer::Claim Leadership::claim_of(GroupId id, peer::Claim claim) const {
  const raft::Group& group = replicas_[id].group;
  const Instant now = host_.now();
  claim.group = id;
  claim.term = own_[id].term;
  claim.configuration = group.log().configuration_at(group.commit());
  claim.in_sync.clear();
  for (const MemberNumber voter : claim.configuration.voters) {
    if (group.is_in_sync(voter, now)) claim.in_sync.push_back(voter);
  }
  return claim;
}

void Leadership::tick(bool has_majority, bool refreshes_claims) {
  peer::Claim claim;
  for (GroupId id = 0; id < cluster::group_count && refreshes_claims; ++id) {
    const raft::Term term = term_to_serve(id);
    if (own_[id].term != term) replicas_.touch(id);  // For the next update().
    if (known_[id].leader != settings_.self() || term == 0) continue;
    claim = claim_of(id, std::move(claim));
    if (claim == known_[id].claim) continue;
    are_claims_changed_ = true;
    known_[id].claim = claim;
  }
  if (!pause_.has_majority) pause_.missed_since = host_.now();
  pause_.has_majority = has_majority;
}

// ---- other nodes -------------------------------------------------------------------------------

void Leadership::meet(MemberNumber peer) {
  peers_[peer] = {resignations_, 0};  // It has no hop from before this link.
  send_claims(peer);
}

void Leadership::lose(MemberNumber peer) {
  peers_.erase(peer);
  for (GroupId id = 0; id < cluster::group_count; ++id) {
    if (known_[id].leader == peer) set_leader(id, 0);
    if (known_[id].leader != 0) continue;
    known_[id].is_missed = true;
    pause_.missed_since = host_.now();
  }
  announce();
}

void Leadership::on(MemberNumber from, const peer::Claims& claims) {
  std::vector<const peer::Claim*> claimed(cluster::group_count);
  for (const peer::Claim& claim : claims.claims) {
    if (claim.term >= known_[claim.group].claim.term) claimed[claim.group] = &claim;
  }
  // First every lane loses its earlier leader, in a view of its own.
  for (GroupId id = 0; id < cluster::group_count; ++id) {
    const bool is_new_term = claimed[id] != nullptr && claimed[id]->term > known_[id].claim.term;
    if (is_new_term && own_[id].term != 0 && own_[id].term < claimed[id]->term) {
      replicas_.touch(id).group.step_down(host_.now());
      resign(id);
    }
    if (is_new_term || (known_[id].leader == from && claimed[id] == nullptr)) set_leader(id, 0);
  }
  announce();
  for (GroupId id = 0; id < cluster::group_count; ++id) {
    if (claimed[id] == nullptr) continue;
    set_leader(id, from);
    set_claim(id, *claimed[id]);
  }
  announce();
  const auto peer = peers_.find(from);
  if (peer == peers_.end() || peer->second.answered == claims.resignations) return;
  peer->second.answered = claims.resignations;
  after_hops_are_sent([this, from, seen = peer::ClaimsSeen{claims.resignations}] {
    const auto still = peers_.find(from);
    const bool is_same_link = still != peers_.end() && still->second.answered >= seen.resignations;
    if (is_same_link) host_.send_mail(from, peer::encode_leader_mail(seen));
  });
}

void Leadership::on(MemberNumber from, const peer::ClaimsSeen& seen) {
  const auto peer = peers_.find(from);
  if (peer != peers_.end()) peer->second.seen = std::max(peer->second.seen, seen.resignations);
}

// ---- announcing --------------------------------------------------------------------------------

void Leadership::set_leader(GroupId id, MemberNumber leader) {
  if (std::exchange(known_[id].leader, leader) == leader) return;
  known_[id].leader_since = host_.now();
  known_[id].is_missed = known_[id].is_missed && leader == 0;
  is_view_changed_ = is_view_changed_ || id != cluster::cluster_log;
}

void Leadership::set_claim(GroupId id, peer::Claim claim) {
  const raft::Term before = known_[id].claim.term;
  if (id != cluster::cluster_log && before != 0 && claim.term > before) ++leader_changes_;
  known_[id].claim = std::move(claim);
}

void Leadership::announce() {
  if (std::exchange(are_claims_changed_, false)) {
    for (const auto& [peer, state] : peers_) {
      if (peer != settings_.self()) send_claims(peer);
    }
  }
  const auto is_missed = [](const Known& each) { return each.is_missed; };
  const bool is_paused =
      !pause_.has_majority ||
      (host_.now() - pause_.missed_since < pause_max &&
       std::any_of(known_.begin(), known_.begin() + cluster::lane_count, is_missed));
  const bool has_changed = std::exchange(pause_.is_on, is_paused) != is_paused;
  if (std::exchange(announced_resignations_, resignations_) != resignations_) {
    after_hops_are_sent(
        [this, count = resignations_] { on(settings_.self(), peer::ClaimsSeen{count}); });
  } else if (is_view_changed_ || has_changed) {
    use_view([] {});
  }
}

void Leadership::send_claims(MemberNumber to) {
  peer::Claims claims{resignations_, {}};
  for (const Known& each : known_) {
    if (each.leader == settings_.self()) claims.claims.push_back(each.claim);
  }
  host_.send_mail(to, peer::encode_leader_mail(claims));
}

void Leadership::use_view(std::function<void()> done) {
  is_view_changed_ = false;
  std::vector<MemberNumber> leaders(cluster::lane_count);
  for (LaneId lane = 0; lane < cluster::lane_count; ++lane) leaders[lane] = known_[lane].leader;
  host_.use_leaders(leaders, pause_.is_on, std::move(done));
}

// A shard takes a view in the middle of a turn, and sends that turn's hops at its end. It takes a
// second view only in a later turn.
void Leadership::after_hops_are_sent(std::function<void()> then) {
  use_view([this, then = std::move(then)] { use_view(then); });
}

}  // namespace naru::broker
