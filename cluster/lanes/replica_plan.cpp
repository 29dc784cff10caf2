// cluster/lanes/replica_plan.cpp
#include "cluster/lanes/replica_plan.hpp"

#include <algorithm>
#include <tuple>

namespace naru::cluster {
namespace {

using Members = std::vector<MemberNumber>;

bool has(const Members& members, MemberNumber member) {
  return std::ranges::find(members, member) != members.end();
}

bool is_available(const Directory& directory, MemberNumber member) {
  const DirectoryMember* const found = directory.find(member);
  if (found == nullptr || found->removed) return false;
  const MemberRole& role = directory.roles[member - 1u];
  return role.is_known && !role.is_away && !role.is_draining;
}

class Planner {
 public:
  explicit Planner(Directory& directory)
      : directory_(directory),
        replicas_(directory.members.size() + 1),
        leaders_(directory.members.size() + 1) {
    for (const DirectoryMember& each : directory.members) {
      if (!each.removed && role(each.number).is_known) members_.push_back(each.number);
    }
  }

  void run() {
    if (members_.empty()) return;
    for (LaneId lane = 0; lane < lane_count; ++lane) count(directory_.groups[lane].replicas, 1);
    for (LaneId lane = 0; lane < lane_count; ++lane) {
      Members& replicas = directory_.groups[lane].replicas;
      count(replicas, -1);
      replicas = choose(replicas, lane_replicas);
      count(replicas, 1);
    }
    Members& voters = directory_.groups[cluster_log].replicas;
    const bool has_five = members_.size() >= cluster_log_voters_max;
    voters = choose(voters, has_five ? cluster_log_voters_max : lane_replicas);
    for (const LanePlace& lane : directory_.lanes) ++leaders_[lane.home];
    while (for_each_lane(&Planner::spread_replicas)) {
    }
    for_each_lane(&Planner::repair_leader);
    while (for_each_lane(&Planner::spread_leader)) {
    }
  }

 private:
  const MemberRole& role(MemberNumber member) const { return directory_.roles[member - 1u]; }

  void count(const Members& members, int change) {
    for (const MemberNumber member : members) replicas_[member] += change;
  }

  // Returns true if any call did.
  bool for_each_lane(bool (Planner::*step)(LaneId)) {
    bool has_changed = false;
    for (LaneId lane = 0; lane < lane_count; ++lane) has_changed |= (this->*step)(lane);
    return has_changed;
  }

  // Returns how many of the others are in the member's zone. No zone is a zone of its own.
  std::ptrdiff_t zone_mates(MemberNumber member, const Members& others) const {
    const Bytes& zone = role(member).zone;
    return std::ranges::count_if(others, [&](MemberNumber other) {
      return other != member && !zone.empty() && role(other).zone == zone;
    });
  }

  Members choose(const Members& current, std::size_t wanted) const {
    Members candidates = members_;
    // An unavailable member holds only replicas that nobody else can. One that is away gets no new
    // ones.
    std::erase_if(candidates,
                  [&](MemberNumber each) { return role(each).is_away && !has(current, each); });
    if (candidates.empty()) candidates = members_;
    const auto kept = static_cast<std::size_t>(
        std::ranges::count_if(current, [&](MemberNumber each) { return has(members_, each); }));
    const std::size_t size =
        candidates.size() >= lane_replicas ? wanted : std::max<std::size_t>(kept, 1);
    Members chosen;
    while (chosen.size() < size && !candidates.empty()) {
      const auto best = std::ranges::min_element(candidates, {}, [&](MemberNumber each) {
        return std::tuple{!is_available(directory_, each), role(each).is_witness,
                          zone_mates(each, chosen), !has(current, each), replicas_[each]};
      });
      chosen.push_back(*best);
      candidates.erase(best);
    }
    std::ranges::sort(chosen);
    return chosen;
  }

  // Moves one replica to a member that has at least two fewer, unless that costs a zone.
  bool spread_replicas(LaneId lane) {
    Members& replicas = directory_.groups[lane].replicas;
    Members by_load = replicas;
    std::ranges::sort(by_load, {}, [&](MemberNumber each) {
      return std::tuple{-replicas_[each], each == directory_.lanes[lane].home, each};
    });
    for (const MemberNumber from : by_load) {
      Members others = replicas;
      std::erase(others, from);
      for (const MemberNumber to : members_) {
        const bool is_better = replicas_[to] + 1 < replicas_[from] && !has(replicas, to) &&
                               may_lead(directory_, to) &&
                               zone_mates(to, others) <= zone_mates(from, others);
        if (!is_better) continue;
        std::ranges::replace(replicas, from, to);
        std::ranges::sort(replicas);
        --replicas_[from];
        ++replicas_[to];
        return true;
      }
    }
    return false;
  }

  MemberNumber best_leader(LaneId lane) const {
    return std::ranges::min(directory_.groups[lane].replicas, {}, [&](MemberNumber each) {
      return std::tuple{!may_lead(directory_, each), role(each).is_witness, leaders_[each]};
    });
  }

  bool set_leader(LaneId lane, MemberNumber member) {
    MemberNumber& home = directory_.lanes[lane].home;
    --leaders_[home];
    ++leaders_[member];
    home = member;
    return true;
  }

  bool repair_leader(LaneId lane) {
    const MemberNumber home = directory_.lanes[lane].home;
    const bool is_fine = may_lead(directory_, home) && has(directory_.groups[lane].replicas, home);
    return !is_fine && set_leader(lane, best_leader(lane));
  }

  bool spread_leader(LaneId lane) {
    const MemberNumber best = best_leader(lane);
    const bool is_better = leaders_[best] + 1 < leaders_[directory_.lanes[lane].home];
    return is_better && may_lead(directory_, best) && set_leader(lane, best);
  }

  Directory& directory_;
  Members members_;            // Those that may hold replicas.
  std::vector<int> replicas_;  // By member: of how many lanes.
  std::vector<int> leaders_;   // By member.
};

}  // namespace

void begin_replication(Directory& directory, bool is_new_cluster) {
  directory.feature_level = replicated_level;
  // The members of an existing cluster report their roles first, so that nothing is copied to the
  // wrong zone. The nodes that have its rows stay replicas.
  directory.roles.assign(directory.members.size(), {.zone = {}, .is_known = is_new_cluster});
  directory.groups.resize(group_count);
  for (GroupId id = 0; id < group_count; ++id) {
    const MemberNumber home = directory.lanes[id == cluster_log ? 0 : id].home;
    directory.groups[id].replicas = {home};
    directory.roles[home - 1u].is_known = true;
  }
  if (is_new_cluster) plan_replicas(directory);
  for (GroupPlan& group : directory.groups) group.founders = group.replicas;
}

void plan_replicas(Directory& directory) { Planner{directory}.run(); }

void abandon_member(Directory& directory, MemberNumber member, std::uint64_t now) {
  directory.members[member - 1u].removed = true;
  directory.roles[member - 1u].is_abandoned = true;
  skip_numbers(directory);
  // The plan does not say which groups had the member as a voter.
  for (LaneId lane = 0; lane < lane_count; ++lane) note_loss(directory, lane, now);
  plan_replicas(directory);
}

void note_loss(Directory& directory, GroupId group, std::uint64_t now) {
  std::uint64_t& lost_at = directory.groups[group].lost_at;
  lost_at = std::max(lost_at + 1, now);
}

bool may_lead(const Directory& directory, MemberNumber member) {
  return is_available(directory, member) && !directory.roles[member - 1u].is_witness;
}

void prefer_leader(Directory& directory, const std::vector<LaneId>& lanes, MemberNumber member) {
  for (const LaneId lane : lanes) {
    Members& replicas = directory.groups[lane].replicas;
    MemberNumber& home = directory.lanes[lane].home;
    if (!has(replicas, member)) std::ranges::replace(replicas, home, member);
    std::ranges::sort(replicas);
    home = member;
  }
}

}  // namespace naru::cluster
