// broker/replication/controller.cpp
#include "broker/replication/controller.hpp"

#include <algorithm>

#include "cluster/lanes/lane_places.hpp"
#include "cluster/lanes/replica_plan.hpp"

namespace naru::broker {
namespace {

constexpr Millis request_interval{500};
// Longer than the API waits. A removal that an operator saw fail must not happen much later.
constexpr Seconds removal_timeout{6};

void remove_from(cluster::Directory& directory, MemberNumber member) {
  directory.members[member - 1u].removed = true;
}

}  // namespace

Controller::Controller(ReplicationHost& host, const ReplicationSettings& settings,
                       ReplicaSet& replicas, FrameOutbox& outbox, const Leadership& leadership,
                       const PeerTimes& peers, const cluster::Directory& directory)
    : host_(host),
      settings_(settings),
      replicas_(replicas),
      outbox_(outbox),
      leadership_(leadership),
      peers_(peers),
      directory_(directory),
      role_{settings.zone, true, true, settings.is_witness} {}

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
  repeat_requests();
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
}

void Controller::repeat_requests() {
  const Instant now = host_.now();
  const bool has_leader = leadership_.known(cluster::cluster_log).leader != 0;
  repeat_at_ = has_leader ? now + request_interval : now;
  if (directory_.roles[settings_.self() - 1u] != role_) request(peer::Describe{role_});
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

// A new node at the address of an unreachable member is that member with an empty disk.
void Controller::on(MemberNumber, const peer::Admit& admit) {
  change([&](cluster::Directory& next) {
    const bool is_new = next.find(admit.node.node) == nullptr;
    const auto former =
        std::ranges::find_if(next.members, [&](const cluster::DirectoryMember& each) {
          return !each.removed && each.at.address == admit.node.address &&
                 !peers_.reaches(each.number);
        });
    const MemberNumber replaced =
        is_new && former != next.members.end() ? former->number : MemberNumber{0};
    if (!cluster::admit(next, admit.node) || replaced == 0) return false;
    // With the role of its predecessor it gets the same replicas, until it reports its own.
    const cluster::MemberRole& role = next.roles[replaced - 1u];
    next.roles.back() = {role.zone, true, false, role.is_witness};
    remove_from(next, replaced);
    return true;
  });
}

void Controller::on(MemberNumber from, const peer::Describe& describe) {
  change([&](cluster::Directory& next) {
    if (!cluster::is_member(next, from)) return false;
    return std::exchange(next.roles[from - 1u], describe.role) != describe.role;
  });
}

void Controller::on(MemberNumber, const peer::Remove& remove) {
  change([&](cluster::Directory& next) {
    if (!cluster::is_member(next, remove.member) || peers_.reaches(remove.member)) return false;
    remove_from(next, remove.member);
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

void Controller::raise_format(FormatVersion version, const std::vector<MemberNumber>& supporters) {
  change([&](cluster::Directory& next) {
    cluster::raise_format(next, version, supporters);
    return false;
  });
}

// The predecessor of a node that came back quickly may still have counted as reachable then.
bool Controller::has_successor(const cluster::DirectoryMember& member) const {
  return std::ranges::any_of(directory_.members, [&](const cluster::DirectoryMember& each) {
    return each.number > member.number && each.at.address == member.at.address &&
           peers_.reaches(each.number);
  });
}

void Controller::replace_absent() {
  for (const cluster::DirectoryMember& each : directory_.members) {
    if (!each.removed && has_successor(each)) on(settings_.self(), peer::Remove{each.number});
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
