// broker/replication/placement/replica_steering.cpp
#include "broker/replication/placement/replica_steering.hpp"

#include <algorithm>

#include "cluster/lanes/replica_plan.hpp"

namespace naru::broker {
namespace {

// Each transfer costs a commit for every connected persistent session, so they are spread out.
constexpr std::size_t transfers_per_tick = 8, sessions_per_transfer = 8;
// A removed replica keeps announcing its routes for longer than a route lease. By then every peer
// that may still publish has them from the other replicas.
constexpr Seconds erase_delay{3};

bool lists(const std::vector<MemberNumber>& members, MemberNumber member) {
  return std::ranges::find(members, member) != members.end();
}

bool steps_aside(const PeerReports& reports, MemberNumber member) {
  const peer::Report* const report = reports.find(member);
  return report != nullptr && report->steps_aside;
}

}  // namespace

void ReplicaSteering::tick(const cluster::Directory& directory) {
  transfer_load_ -= std::min(transfer_load_, transfers_per_tick);
  for (GroupId id = 0; id < cluster::group_count; ++id) {
    const raft::Group& group = replicas_[id].group;
    if (group.accepts_proposals()) {
      steer(id, directory);
    } else {
      erase_if_removed(id);
    }
  }
}

bool ReplicaSteering::awaits_handover(const cluster::Directory& directory) const {
  for (LaneId lane = 0; lane < cluster::lane_count; ++lane) {
    const MemberNumber leader = leadership_.known(lane).leader, home = directory.lanes[lane].home;
    if (leader == 0 || leader == home || !cluster::may_lead(directory, home)) continue;
    if (handicap(lane, home, directory) <= handicap(lane, leader, directory)) return true;
  }
  return false;
}

void ReplicaSteering::steer(GroupId id, const cluster::Directory& directory) {
  if (const raft::Group& group = replicas_[id].group; group.must_record_loss()) {
    // A witness cannot record a lane's loss, and a restored replica takes no transfer. Once another
    // voter has the whole log, that voter can win an election.
    if (settings_.is_witness && id != cluster::cluster_log && group.commit() >= group.term_start())
      replicas_.touch(id).group.step_down(host_.now());
    return;
  }
  if (auto next = next_configuration(replicas_[id].group, directory.groups[id].replicas)) {
    replicas_.touch(id).group.change_configuration(std::move(*next), host_.now());
    return;
  }
  // A lane is served by nobody on a witness, and badly on a slow disk, so it need not wait its
  // turn.
  const bool is_urgent = settings_.is_witness || reports_.has_slow_disk(settings_.self());
  if (transfer_load_ >= transfers_per_tick && !is_urgent) return;
  if (const MemberNumber to = successor(id, directory)) {
    replicas_.touch(id).group.transfer(to, host_.now());
    // A lane that this node could go on serving is in no hurry, and counts by its size.
    const bool can_stay = cluster::may_lead(directory, settings_.self()) &&
                          handicap(id, settings_.self(), directory) == 0;
    transfer_load_ +=
        1 + (can_stay ? std::min(replicas_[id].machine.sessions() / sessions_per_transfer,
                                 3 * transfers_per_tick)
                      : 0);
  }
}

std::optional<raft::Configuration> ReplicaSteering::next_configuration(
    const raft::Group& group, const Members& wanted) const {
  const Instant now = host_.now();
  const raft::Configuration& current = group.log().configuration();
  const auto is_voter = [&](MemberNumber each) { return current.is_voter(each); };
  if (current.learners.empty() && current.voters.size() == wanted.size() &&
      std::ranges::all_of(wanted, is_voter)) {
    return std::nullopt;
  }
  raft::Configuration next = current;
  std::erase_if(next.learners, [&](MemberNumber each) { return !lists(wanted, each); });
  for (const MemberNumber each : wanted) {
    if (!next.contains(each) && peers_.reaches(each)) next.learners.push_back(each);
  }
  if (next != current) return next;
  const auto is_ready = [&](const raft::FollowerProgress& each) {
    return current.is_learner(each.node()) && each.match() >= current.index &&
           group.is_in_sync(each.node(), now);
  };
  const auto in_sync = [&](MemberNumber each) { return group.is_in_sync(each, now); };
  const auto ready = std::ranges::find_if(group.followers(), is_ready);
  const auto surplus = std::ranges::find_if(current.voters, [&](MemberNumber each) {
    return each != settings_.self() && !lists(wanted, each);
  });
  if (ready != group.followers().end()) {
    std::erase(next.learners, ready->node());
    next.voters.push_back(ready->node());
    std::ranges::sort(next.voters);
  } else if (surplus != current.voters.end() && std::ranges::all_of(wanted, is_voter)) {
    std::erase(next.voters, *surplus);
  }
  const bool keeps_majority =
      std::cmp_greater_equal(std::ranges::count_if(next.voters, in_sync), next.majority());
  return next != current && keeps_majority ? std::optional{next} : std::nullopt;
}

unsigned ReplicaSteering::handicap(GroupId id, MemberNumber voter,
                                   const cluster::Directory& directory) const {
  // A shortage lies between the first two.
  constexpr unsigned of_slow_disk = 1, of_damage = 257, of_witness = 258, of_stepping_aside = 259;
  if (steps_aside(reports_, voter)) return of_stepping_aside;
  const peer::Report* const report = reports_.find(voter);
  if (id == cluster::cluster_log || voter > directory.roles.size()) return 0;
  if (directory.roles[voter - 1u].is_witness) return of_witness;
  if (voter == settings_.self() ? replicas_[id].is_damaged
                                : replicas_[id].is_damaged_on(voter, host_.now()))
    return of_damage;
  const unsigned of_speed = reports_.has_slow_disk(voter) ? of_slow_disk : 0;
  if (report == nullptr || report->shortage == 0) return of_speed;
  // A leader with more space helps only if a majority has it. It would fill the others' disks.
  const raft::Group& group = replicas_[id].group;
  const raft::Configuration& configuration = group.accepts_proposals()
                                                 ? group.log().configuration()
                                                 : leadership_.known(id).claim.configuration;
  const auto roomier = std::ranges::count_if(configuration.voters, [&](MemberNumber each) {
    const peer::Report* const other = reports_.find(each);
    // The voter may count a node that this one cannot reach, and would hand the lane back.
    return other == nullptr ? voter != settings_.self() && lists(report->reached, each)
                            : other->shortage < report->shortage;
  });
  return std::cmp_greater_equal(roomier, configuration.majority()) ? of_slow_disk + report->shortage
                                                                   : of_speed;
}

// Right after an election, a node with a stalled disk still has every committed entry.
bool ReplicaSteering::is_caught_up(const raft::Group& group, MemberNumber voter) const {
  const auto follower = std::ranges::find(group.followers(), voter, &raft::FollowerProgress::node);
  return follower != group.followers().end() && follower->match() >= group.term_start() &&
         group.log().configuration().is_voter(voter) && group.is_in_sync(voter, host_.now()) &&
         peers_.reaches(voter);
}

MemberNumber ReplicaSteering::fitter_follower(GroupId id,
                                              const cluster::Directory& directory) const {
  const raft::Group& group = replicas_[id].group;
  Members voters = group.log().configuration().voters;
  if (id % 2 == 1) std::ranges::reverse(voters);  // Equal followers share the lanes.
  MemberNumber best = settings_.self();
  for (const MemberNumber each : voters) {
    // A draining node would hand the lane back at once, if this one could serve it.
    const bool can_serve = !settings_.is_witness && !steps_aside(reports_, settings_.self());
    if (!is_caught_up(group, each) || (directory.roles[each - 1u].is_draining && can_serve))
      continue;
    if (handicap(id, each, directory) < handicap(id, best, directory)) best = each;
  }
  return best == settings_.self() ? MemberNumber{0} : best;
}

// Returns 0 if this node should go on leading the group.
MemberNumber ReplicaSteering::successor(GroupId id, const cluster::Directory& directory) const {
  const Instant now = host_.now();
  const raft::Group& group = replicas_[id].group;
  const Members& wanted = directory.groups[id].replicas;
  const bool is_lane = id != cluster::cluster_log;
  const unsigned own_handicap = handicap(id, settings_.self(), directory);
  const auto can_take_over = [&](MemberNumber each) {
    return is_caught_up(group, each) && !(is_lane && directory.roles[each - 1u].is_witness);
  };
  const bool must_leave =
      !lists(wanted, settings_.self()) ||
      (is_lane && (settings_.is_witness || directory.roles[settings_.self() - 1u].is_draining));
  if (is_lane) {
    const MemberNumber home = directory.lanes[id].home;
    const bool is_settled = peers_.unchanged_for(home, now) >= settings_.settle_time;
    const bool is_wanted = cluster::may_lead(directory, home) && (is_settled || must_leave);
    if (is_wanted && can_take_over(home) && handicap(id, home, directory) <= own_handicap)
      return home;
  }
  if (const MemberNumber fitter =
          own_handicap == 0 ? MemberNumber{0} : fitter_follower(id, directory))
    return fitter;
  if (is_lane) {
    const MemberNumber home = directory.lanes[id].home;
    // The preferred leader is still being filled. One handover is enough.
    if (!settings_.is_witness && group.log().configuration().is_learner(home) &&
        peers_.reaches(home))
      return 0;
  }
  if (!must_leave) return 0;
  // A witness waits for a voter that is catching up, or the lane would return to a node that has
  // stepped aside.
  const auto is_coming = [&](const raft::FollowerProgress& each) {
    return peers_.reaches(each.node()) && !each.needs_snapshot() &&
           handicap(id, each.node(), directory) < own_handicap;
  };
  if (is_lane && settings_.is_witness && std::ranges::any_of(group.followers(), is_coming))
    return 0;
  // A witness cannot fill a new replica, so any voter is a better leader.
  const Members& candidates = settings_.is_witness ? group.log().configuration().voters : wanted;
  const auto other = std::ranges::find_if(candidates, [&](MemberNumber each) {
    // A leader outside the plan must go even if all others drain, or its replica would stay.
    const bool takes_any = settings_.is_witness || !lists(wanted, settings_.self());
    return can_take_over(each) && !steps_aside(reports_, each) &&
           (takes_any || !directory.roles[each - 1u].is_draining);
  });
  return other == candidates.end() ? MemberNumber{0} : *other;
}

// A leader that holds the lane's data has every committed entry, and refills this replica.
void ReplicaSteering::erase_if_damaged(GroupId id, const cluster::Directory& directory) {
  if (!replicas_[id].is_damaged) return;
  const MemberNumber leader = replicas_[id].group.leader();
  if (leader == 0 || leader == settings_.self() || leader > directory.roles.size()) return;
  if (!directory.roles[leader - 1u].is_witness) replicas_.erase(id);
}

// Only a committed configuration, newer than any in this replica's log, proves its removal.
void ReplicaSteering::erase_if_removed(GroupId id) {
  const raft::Group& group = replicas_[id].group;
  const raft::Configuration& committed = leadership_.known(id).claim.configuration;
  const Replica& replica = replicas_[id];
  const bool has_rows = group.is_complete() ||
                        (replica.has_partial_copy && !replica.is_loading && replica.work.empty());
  // A configuration in this log may be uncommitted, and have been replaced in a later term.
  const bool is_newer = committed.index >= group.log().configuration().index ||
                        leadership_.known(id).claim.term > group.log().last().term;
  const bool is_removed =
      has_rows && !committed.voters.empty() && !committed.contains(settings_.self()) && is_newer;
  if (!is_removed) return void(removed_since_.erase(id));
  const Instant since = removed_since_.try_emplace(id, host_.now()).first->second;
  if (host_.now() - since >= erase_delay) replicas_.erase(id);
}

}  // namespace naru::broker
