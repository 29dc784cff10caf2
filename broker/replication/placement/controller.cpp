// broker/replication/placement/controller.cpp
#include "broker/replication/placement/controller.hpp"

#include <algorithm>

#include "broker/replication/placement/quorum_checks.hpp"
#include "broker/session/context/planted_fault.hpp"
#include "cluster/lanes/lane_places.hpp"
#include "cluster/lanes/replica_plan.hpp"

namespace naru::broker {
namespace {

constexpr Millis request_interval{500};
// Longer than the API waits. A removal that an operator saw fail must not happen much later.
constexpr Seconds removal_timeout{6};

}  // namespace

Controller::Controller(ReplicationHost& host, const ReplicationSettings& settings,
                       ReplicaSet& replicas, FrameOutbox& outbox, const Leadership& leadership,
                       const PeerTimes& peers, const cluster::Directory& directory,
                       std::function<ReplicationStatus()> status)
    : host_(host),
      settings_(settings),
      replicas_(replicas),
      outbox_(outbox),
      leadership_(leadership),
      peers_(peers),
      directory_(directory),
      status_(std::move(status)),
      role_{settings.zone, true, true, settings.is_witness},
      predecessor_{find_predecessor(), host.now() + removal_timeout} {}

// Only a node that has just joined, and so is empty, replaces a member. Addresses can be traded, so
// they identify only members without a name.
MemberNumber Controller::find_predecessor() const {
  const cluster::MemberRole& role = directory_.roles[settings_.self() - 1u];
  if (role.is_known || role.has_logs) return 0;
  const cluster::Address& address = directory_.find(settings_.self())->at.address;
  MemberNumber found = 0;
  for (const cluster::DirectoryMember& each : directory_.members) {
    if (each.removed || each.number >= settings_.self()) continue;
    if (!each.name.empty() && each.name == settings_.name) return each.number;
    if (each.name.empty() && each.at.address == address) found = each.number;
  }
  return found;
}

// ---- requests ----------------------------------------------------------------------------------

template <class Request>
void Controller::request(const Request& message) {
  const MemberNumber leader = leadership_.known(cluster::cluster_log).leader;
  if (leader == settings_.self()) {
    on(leader, message);
  } else if (leader != 0) {
    outbox_.add(leader, cluster::cluster_log, message);
  }
}

void Controller::admit(const cluster::NodeAt& node) { request(peer::Admit{node}); }

void Controller::remove(MemberNumber member) {
  removals_[member] = host_.now() + removal_timeout;
  repeat_requests();
}

void Controller::move(const std::vector<LaneId>& lanes, MemberNumber to) {
  for (const LaneId lane : lanes) moves_[lane] = to;
  repeat_requests();
}

void Controller::drain(bool begins) {
  role_.is_draining = begins;
  role_.is_known = role_.is_known || !begins;
  repeat_requests();
}

void Controller::retire() {
  role_.is_known = false;
  drain(true);
}

void Controller::restart_stuck_lanes() {
  // Nobody knows the terms of a lost log. The groups of a cluster hold about as many elections.
  constexpr raft::Term terms_skipped = 1u << 16;
  const ReplicationStatus status = status_();
  peer::RestartLanes restart;
  for (const StuckLane& each : status.stuck)
    restart.lanes.push_back({each.lane, {status.highest_term + terms_skipped, each.heir}});
  if (!restart.lanes.empty()) request(restart);
}

void Controller::tick() {
  std::erase_if(moves_, [this](const auto& each) {
    const auto [lane, to] = each;
    const bool is_done = leadership_.known(lane).leader == to && directory_.lanes[lane].home == to;
    return is_done || !cluster::may_lead(directory_, to);
  });
  if (host_.now() < repeat_at_) return;
  repeat_requests();
  replace_absent();
  end_restarts();
}

void Controller::repeat_requests() {
  const Instant now = host_.now();
  const bool has_leader = leadership_.known(cluster::cluster_log).leader != 0;
  repeat_at_ = has_leader ? now + request_interval : now;
  if (!cluster::is_member(directory_, predecessor_.number) || peers_.reaches(predecessor_.number))
    predecessor_ = {};
  if (predecessor_.number != 0) request(peer::Remove{predecessor_.number});
  if (directory_.roles[settings_.self() - 1u] != role_ && now >= predecessor_.wait_until)
    request(peer::Describe{role_});
  if (directory_.find(settings_.self())->name != settings_.name)
    request(peer::Name{settings_.name});
  std::erase_if(removals_, [&](const auto& each) {
    return now > each.second || !cluster::is_member(directory_, each.first);
  });
  for (const auto& [member, until] : removals_) request(peer::Remove{member});
  std::map<MemberNumber, std::vector<LaneId>> by_target;
  for (const auto& [lane, to] : moves_) {
    if (directory_.lanes[lane].home != to) by_target[to].push_back(lane);
  }
  for (auto& [to, lanes] : by_target) request(peer::PreferLeader{std::move(lanes), to});
}

// ---- on the leader of the cluster log ----------------------------------------------------------

void Controller::change(const std::function<bool(cluster::Directory&)>& edit) {
  raft::Group& group = replicas_.touch(cluster::cluster_log).group;
  if (!group.accepts_proposals() || !leadership_.serves(cluster::cluster_log, group.term())) return;
  // Everything of earlier terms is applied, and so is in directory_.
  if (!proposed_ || proposed_->term != group.term()) proposed_ = {group.term(), directory_};
  cluster::Directory next = proposed_->directory;
  if (edit(next)) cluster::plan_replicas(next);
  next.number = proposed_->directory.number;
  if (next == proposed_->directory) return;
  ++next.number;
  if (!cluster::is_valid(next)) return;
  group.propose(std::make_shared<const Bytes>(cluster::encode_directory(next)), 0);
  proposed_->directory = std::move(next);
}

void Controller::on(MemberNumber, const peer::Admit& admit) {
  change([&](cluster::Directory& next) {
    cluster::admit(next, admit.node);
    return false;
  });
}

void Controller::on(MemberNumber from, const peer::Name& name) {
  change([&](cluster::Directory& next) {
    if (cluster::is_member(next, from)) next.members[from - 1u].name = name.name;
    return false;
  });
}

void Controller::on(MemberNumber from, const peer::Describe& describe) {
  change([&](cluster::Directory& next) {
    if (!cluster::is_member(next, from)) return false;
    return std::exchange(next.roles[from - 1u], describe.role) != describe.role;
  });
}

bool Controller::may_remove(MemberNumber member) const {
  if (!cluster::is_member(directory_, member)) return false;
  if (peers_.reaches(member)) {
    return directory_.roles[member - 1u].is_retiring() && groups_holding(status_(), member) == 0;
  }
  return groups_needing(status_(), member) == 0 ||
         settings_.planted == PlantedFault::remove_unchecked;
}

void Controller::on(MemberNumber from, const peer::Remove& remove) {
  change([&](cluster::Directory& next) {
    if (!cluster::is_member(next, from) || !cluster::is_member(next, remove.member) ||
        !may_remove(remove.member))
      return false;
    next.members[remove.member - 1u].removed = true;
    // With the role of its predecessor, a new node gets the same replicas.
    const cluster::MemberRole role = next.roles[remove.member - 1u];
    if (!next.roles[from - 1u].has_logs)
      next.roles[from - 1u] = {role.zone, true, false, role.is_witness};
    return true;
  });
}

void Controller::on(MemberNumber, const peer::PreferLeader& prefer) {
  change([&](cluster::Directory& next) {
    if (cluster::may_lead(next, prefer.member))
      cluster::prefer_leader(next, prefer.lanes, prefer.member);
    return false;
  });
}

void Controller::on(MemberNumber, const peer::RestartLanes& restart) {
  change([&](cluster::Directory& next) {
    for (const peer::RestartLanes::Lane& each : restart.lanes) {
      cluster::LaneRestart& current = next.groups[each.lane].restart;
      const bool is_pending = cluster::is_member(next, current.member);
      if (leadership_.known(each.lane).leader != 0 || is_pending ||
          each.restart.term <= current.term)
        continue;
      current = each.restart;
      cluster::note_loss(next, each.lane, host_.wall());
    }
    return false;
  });
}

// An heir that is later restored from a backup must not begin the log once more.
void Controller::end_restarts() {
  if (std::ranges::all_of(directory_.groups,
                          [](const cluster::GroupPlan& each) { return each.restart.member == 0; }))
    return;
  change([&](cluster::Directory& next) {
    for (LaneId lane = 0; lane < cluster::lane_count; ++lane) {
      cluster::LaneRestart& restart = next.groups[lane].restart;
      if (leadership_.known(lane).claim.configuration.index >= restart.first_index())
        restart.member = 0;
    }
    return false;
  });
}

void Controller::raise_format(FormatVersion version, const std::vector<MemberNumber>& supporters) {
  change([&](cluster::Directory& next) {
    cluster::raise_format(next, version, supporters);
    return false;
  });
}

void Controller::replace_absent() {
  for (const cluster::DirectoryMember& each : directory_.members) {
    const auto has_its_address = [&](const cluster::DirectoryMember& other) {
      return other.at.address == each.at.address && peers_.reaches(other.number);
    };
    if (settings_.planted == PlantedFault::replace_by_address &&
        std::ranges::any_of(directory_.members, has_its_address)) {
      on(settings_.self(), peer::Remove{each.number});
    }
    const bool is_absent =
        !each.removed && !peers_.reaches(each.number) &&
        peers_.unchanged_for(each.number, host_.now()) >= settings_.replace_after;
    if (!is_absent || directory_.roles[each.number - 1u].is_away) continue;
    change([&](cluster::Directory& next) {
      return !std::exchange(next.roles[each.number - 1u].is_away, true);
    });
  }
}

}  // namespace naru::broker
