// test/sim/replica_faults.cpp
//
// What happens only to a replicated cluster: an upgrade, lost and restored disks, joins, drains and
// moves of leaders, stalled or slow disks, and clock jumps. A disk is lost only while every lane
// has all its replicas, since Naru promises to survive one such loss at a time.
#include <algorithm>
#include <bitset>
#include <map>

#include "cluster/lanes/replica_plan.hpp"
#include "test/sim/cluster_simulation.hpp"

namespace naru::test {
namespace {

using storage::Family;

constexpr std::size_t small_log_bytes = 20'000;  // Forces snapshots.

// Retained messages and the start count stay out of a backup: an old copy of the first would bring
// cleared topics back, and a real restore moves the second forward.
constexpr std::array restored_families{Family::journal, Family::session, Family::cursor,
                                       Family::inbound, Family::ledger,  Family::stream,
                                       Family::log};

}  // namespace

void ClusterSimulation::set_up_replication(cluster::Directory& directory) {
  replicated_.rate = rng_.chance(0.8) ? (rng_.chance(0.5) ? 0.01 : 0.002) : 0;
  replicated_.nodes_made = static_cast<std::uint8_t>(directory.members.size());
  for (cluster::DirectoryMember& each : directory.members) each.at.address.port = each.number;
  if (options_.is_scripted) {
    crash_ = replicated_.rate = 0;
    return cluster::begin_replication(directory, true);
  }
  if (rng_.chance(0.2)) {
    replicated_.upgrade_at = 1 + rng_.below(options_.steps / 2);
    return;
  }
  cluster::begin_replication(directory, true);
  replicated_.loses_disks = rng_.chance(0.4);
  if (!replicated_.loses_disks) return;
  replicated_.rate = 0.02;
  crash_ /= 10;
}

void ClusterSimulation::tune_replica(Member& member) {
  broker::ReplicationSettings& settings = member.options.replication;
  settings.log_bytes = rng_.chance(0.5) ? small_log_bytes : 2'000'000;
  // The lanes of a large run would take minutes in the smallest chunks.
  settings.snapshot_chunk_bytes = rng_.chance(0.5) ? (is_small() ? 500 : 5'000) : 100'000;
  if (options_.seed % 7 == 0) settings.unsaved_bytes = 50'000;
  if (options_.seed % 4 == 1) settings.parallel_bytes = 1'000;
  settings.settle_time = Seconds{2};
  if (options_.seed % 2 == 1)
    settings.shared_payload_min = member.options.settings.shared_payload_min = 1;
  settings.is_witness =
      options_.seed % 5 == 0 && member.options.member == 3 && replicated_.upgrade_at == 0;
  // What a witness cuts from its log is lost with the leader's disk, if the other node lacks it.
  if (settings.is_witness) settings.log_bytes = broker::ReplicationSettings{}.log_bytes;
  if (options_.seed % 3 == 0) settings.zone = std::to_string(member.options.member % 3);
  member.sync_time = std::min<Duration>(member.sync_time, Millis{150});
}

std::string ClusterSimulation::missing_replicas() const {
  if (replicated_.joiner) return " a joining node";
  for (const auto& member : members_) {
    std::string node = " node " + std::to_string(member->options.member);
    if (!member->node) return node;
    const cluster::Directory& directory = member->file.directory;
    if (member->node->replication() == nullptr || directory != members_.front()->file.directory ||
        !directory.roles[member->options.member - 1u].has_logs) {
      return node + "'s directory";
    }
    const broker::ReplicationStatus status = member->node->replication()->core().status();
    if (status.moves_pending != 0) return node + "'s moves";
    const auto group = std::ranges::find_if(status.groups, [](const broker::LaneStatus& each) {
      return !each.is_complete || each.voters.size() < cluster::lane_replicas;
    });
    if (group == status.groups.end()) continue;
    return node + "'s group " + std::to_string(group - status.groups.begin()) + ", with leader " +
           std::to_string(group->leader) + " and " + std::to_string(group->in_sync.size()) +
           " of " + std::to_string(group->voters.size()) + " voters in sync";
  }
  return all_are_met() ? "" : " the links";
}

void ClusterSimulation::disturb_replicas() {
  if (replicated_.upgrade_at != 0) {
    if (result_.steps >= replicated_.upgrade_at) upgrade();
    return;
  }
  if (replicated_.joiner) admit_joiner();
  if (calm_ || !rng_.chance(replicated_.rate)) return;
  Member& member = *members_[rng_.below(members_.size())];
  if (!member.node) return;
  broker::Controller& controller = member.node->replication()->core().controller();
  const bool has_number = replicated_.nodes_made < network_->size();
  const std::uint64_t kind = replicated_.loses_disks ? 3 + rng_.below(3) : rng_.below(7);
  if (kind == 6) {
    stall_or_jump(member);
  } else if (kind == 0) {
    std::vector<broker::LaneId> lanes;
    for (broker::LaneId lane = 0; lane < cluster::lane_count; ++lane) {
      if (rng_.chance(0.2)) lanes.push_back(lane);
    }
    // Two nodes that move one lane to different leaders would take turns for ever.
    if (&member == members_.front().get())
      controller.move(lanes, members_[rng_.below(members_.size())]->options.member);
  } else if (kind == 1) {
    controller.drain(!controller.is_draining());
    ++result_.replication.drains;
  } else if (kind == 2 && has_number && !replicated_.joiner) {
    replace_or_add(nullptr);
  } else if (kind == 3 && has_number && missing_replicas().empty()) {
    replace_or_add(&member);
  } else if (kind >= 4 && missing_replicas().empty()) {
    back_up_or_restore(member);
  }
}

void ClusterSimulation::stall_or_jump(Member& member) {
  const Millis time{static_cast<std::int64_t>(rng_.below(6'000))};
  const std::uint64_t kind = rng_.below(3);
  if (kind == 0) {
    member.disk_slow_until = now_ + 2 * time;
    member.sync_delay = Millis{static_cast<std::int64_t>(300 + rng_.below(1'700))};
    ++result_.replication.slow_disks;
    return;
  }
  if (kind == 1) {
    member.disk_stalled_until = now_ + time;
    ++result_.replication.disk_stalls;
    return;
  }
  const auto off = static_cast<std::int64_t>(rng_.below(2 * wall_off_most.count()));
  member.node->jump_clocks(time, replicated_.has_wrong_walls ? off - wall_off_most.count() : 0);
  ++result_.replication.clock_jumps;
}

// Every node restarts once.
void ClusterSimulation::upgrade() {
  replicated_.upgrade_at = 0;
  ++result_.replication.upgrades;
  for (const auto& member : members_) {
    if (member->node) crash(*member);
    member->down_until = now_ + Millis{static_cast<std::int64_t>(rng_.below(500))};
    cluster::begin_replication(member->file.directory, false);
    ++member->file.directory.number;
  }
}

// A node with an empty disk asks to join: at a new address, or at that of a member that is lost.
void ClusterSimulation::replace_or_add(Member* replaced) {
  auto joiner = std::make_unique<Member>();
  const Member& model = replaced != nullptr ? *replaced : *members_.front();
  joiner->options = model.options;
  joiner->options.file = &joiner->file;
  joiner->sync_time = model.sync_time;
  cluster::NodeAt at;
  at.node.bytes[0] = ++replicated_.nodes_made;
  at.address.port = replicated_.nodes_made;
  if (replaced != nullptr) {
    at.address = replaced->file.directory.find(replaced->options.member)->at.address;
    crash(*replaced);
    network_->set_unused(replaced->options.member, true);
    std::erase_if(members_, [&](const auto& each) { return each.get() == replaced; });
    ++result_.replication.wipes;
  } else {
    joiner->options.replication.is_witness = false;
    ++result_.replication.joins;
  }
  // A restore is safe only while the voters are those of the backup.
  replicated_.backup.reset();
  replicated_.joiner = std::move(joiner);
  replicated_.joiner_at = at;
}

void ClusterSimulation::admit_joiner() {
  const Member& asked = *members_[rng_.below(members_.size())];
  if (!asked.node || now_ < asked.paused_until) return;
  const cluster::DirectoryMember* const admitted =
      asked.file.directory.find(replicated_.joiner_at.node);
  if (admitted == nullptr) {
    if (rng_.chance(0.05))
      asked.node->replication()->core().controller().admit(replicated_.joiner_at);
    return;
  }
  Member& joiner = *members_.emplace_back(std::move(replicated_.joiner));
  joiner.options.member = admitted->number;
  joiner.file.directory = asked.file.directory;
  network_->set_unused(admitted->number, false);
  start(joiner);
}

void ClusterSimulation::back_up_or_restore(Member& member) {
  if (!replicated_.backup) {
    storage::Batch& rows =
        replicated_.backup.emplace(member.options.member, storage::Batch{}).second;
    for (const Family family : restored_families) {
      rows.erase_range(family, {}, Bytes(16, '\xff'));
      for (auto row = member.disk.scan(family, {}, {}); row->valid(); row->next()) {
        rows.put(family, row->key(), row->value());
      }
    }
    return;
  }
  Member& restored = **std::ranges::find(members_, replicated_.backup->first,
                                         [](const auto& each) { return each->options.member; });
  crash(restored);
  NARU_CHECK(
      restored.disk.commit(replicated_.backup->second, storage::Durability::synced).has_value());
  restored.options.is_restored = true;
  replicated_.backup.reset();
  ++result_.replication.restores;
}

// All other faults end by themselves, so only this one shows a lane that waits for a lost node. It
// needs three full replicas of each lane.
void ClusterSimulation::outlast_one_node() {
  // Earlier faults end within recovery_time. A lost chunk would stall a refill beyond outage_max.
  constexpr Seconds recovery_time{12}, freeze_time{22}, outage_max{55}, refill_max{300};
  if (options_.is_scripted || result_.replication.wipes + result_.replication.restores != 0) return;
  const bool has_witness = members_[2]->options.replication.is_witness;
  if (has_witness || replicated_.loses_disks || result_.replication.upgrades != 0) return;
  Member& lost = *members_[rng_.below(members_.size())];
  const bool needs_refills = std::ranges::any_of(members_, [](const auto& each) {
    return each->options.replication.log_bytes == small_log_bytes;
  });
  // The checker of commands does not allow for a freeze this long.
  const bool freezes = !commands_ && !needs_refills;
  const Instant begin = now_;
  Instant end = now_ + (freezes ? freeze_time : outage_max);
  freezes ? pause(lost, end) : crash(lost);
  while (now_ < begin + recovery_time) step();

  // Leaders may still be handed over, so each shard must only have seen each lane served once.
  std::map<std::pair<const Member*, std::uint16_t>, std::bitset<cluster::lane_count>> served;
  const auto is_served = [&](const auto& member) {
    if (member.get() == &lost) return true;
    bool has_all = true;
    for (std::uint16_t shard = 0; shard < member->node->shard(0).settings().shards; ++shard) {
      const broker::ClusterView& view = member->node->shard(shard).settings().cluster;
      std::bitset<cluster::lane_count>& lanes = served[{member.get(), shard}];
      for (broker::LaneId lane = 0; lane < cluster::lane_count && view.can_publish(); ++lane) {
        if (view.leaders[lane] != broker::nowhere) lanes.set(lane);
      }
      has_all = has_all && lanes.all();
    }
    return has_all;
  };
  const auto is_refilling = [&](const auto& member) {
    return member.get() != &lost && member->node->replication()->has_copied_within(Seconds{3});
  };
  replicated_.is_resting = true;
  while (std::ranges::count_if(members_, is_served) != std::ssize(members_)) {
    if (now_ <= end - Seconds{1}) {
      step();
    } else if (now_ < begin + refill_max && std::ranges::any_of(members_, is_refilling)) {
      end = end + Seconds{3};
      if (freezes) pause(lost, end);
    } else {
      fail("not all lanes are served without node " + std::to_string(lost.options.member));
      break;
    }
  }
  replicated_.is_resting = false;
  if (!lost.node) start(lost);
}

void ClusterSimulation::note_leader_changes() {
  bool has_changed = false;
  for (const auto& member : members_) {
    if (!member->node || member->node->replication() == nullptr) continue;
    const std::size_t changes = member->node->replication()->take_leader_changes();
    result_.replication.leader_changes += changes;
    has_changed = has_changed || changes != 0;
  }
  if (has_changed) note(Event::lanes_moved);
}

}  // namespace naru::test
