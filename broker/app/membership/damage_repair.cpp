// broker/app/membership/damage_repair.cpp
#include "broker/app/membership/damage_repair.hpp"

#include <unistd.h>
#include <csignal>

#include "cluster/lanes/replica_plan.hpp"
#include "storage/base/log.hpp"

namespace naru::broker {
namespace {

// The peers look for these in this node's problems.
constexpr BytesView refill_remedy = "; the other nodes refill it";
constexpr BytesView new_store_remedy =
    "; this node restarts with an empty store once all replicas are in sync, and is then refilled";

bool is_damaged_pack(const storage::ReadError& error) {
  return error.kind == storage::ReadError::Kind::damaged_blob &&
         error.family == storage::Family::stream;
}

bool needs_new_store(const StoreDamage& damage) {
  using Kind = storage::ReadError::Kind;
  return std::ranges::any_of(damage.confirmed(), [](const storage::ReadError& each) {
    return each.kind == Kind::damaged_table ||
           (each.kind == Kind::damaged_blob && each.family && !is_damaged_pack(each));
  });
}

}  // namespace

std::string damage_problem(const Config& config, const NodeStore& store,
                           const ClusterMembership& membership) {
  std::string problem = store.damage.problem();
  const bool is_total = needs_new_store(store.damage);
  if (problem.empty() ||
      (!is_total && std::ranges::none_of(store.damage.confirmed(), is_damaged_pack)))
    return problem;
  if (!membership.has_other_replicas())
    return problem +
           "; restore a backup, or stop narud and run `naru store repair` to go on without that "
           "data";
  problem += "; if this is the last copy, stop narud and run `naru store repair --last-copy`";
  if (!is_total) return problem.append(refill_remedy);
  if (config.store_on_corrupt != OnCorrupt::refuse) return problem.append(new_store_remedy);
  return problem +
         "; remove `store_on_corrupt refuse` and restart, so that the other nodes refill this one";
}

bool DamageRepair::can_spare_store() const {
  for (const MemberFacts& member : membership_.members()) {
    const auto goes_first = [&](const std::string& problem) {
      return problem.ends_with(refill_remedy) ||
             (member.number < membership_.member && problem.ends_with(new_store_remedy));
    };
    if (std::ranges::any_of(member.details.problems, goes_first)) return false;
  }
  const std::optional<ReplicationStatus> status = membership_.status();
  return status && config_.store_on_corrupt != OnCorrupt::refuse &&
         std::ranges::all_of(status->groups, [](const LaneStatus& group) {
           return group.is_complete && group.voters.size() >= cluster::lane_replicas;
         });
}

void DamageRepair::tick() {
  constexpr unsigned safe_ticks_min = 6;  // The members compare their problems every two seconds.
  if (!membership_.replication) return;
  const bool is_total = needs_new_store(store_.damage);
  membership_.replication->set_unfit(is_total);
  const std::set<LaneId> before = std::exchange(damaged_lanes_, {});
  for (const storage::ReadError& each : store_.damage.confirmed()) {
    if (!is_total && is_damaged_pack(each)) damaged_lanes_.insert(ByteReader{each.key}.u16());
  }
  for (const LaneId lane : damaged_lanes_) membership_.replication->set_damaged(lane, true);
  for (const LaneId lane : before) {  // Retention can also delete the damage.
    if (!damaged_lanes_.contains(lane)) membership_.replication->set_damaged(lane, false);
  }
  safe_ticks_ = is_total && can_spare_store() ? safe_ticks_ + 1 : 0;
  if (safe_ticks_ < safe_ticks_min || !mark_damaged(config_, store_.damage.problem())) return;
  log(Severity::error, "restarting", {{"reason", "the store is damaged"}});
  safe_ticks_ = 0;
  ::kill(::getpid(), restart_signal());
}

}  // namespace naru::broker
