// test/sim/operator_faults.cpp
//
// The faults of OperatorSimulation, each with the checks that hold while it lasts.
#include <algorithm>

#include "test/sim/operator_simulation.hpp"

namespace naru::test {

// After a power cut, one node returns at another's address, long before that one does.
void OperatorSimulation::trade_addresses() {
  Machine& late = any_machine();
  Machine& early = *(&late == members_.rbegin()->second.get() ? members_.begin()->second
                                                              : members_.rbegin()->second);
  std::swap(late.at.address, early.at.address);
  for (const auto& [number, machine] : members_) {
    crash(*machine);
    if (machine.get() != &late) start(*machine);
  }
  pass(Seconds{15});
  if (early.file.directory.find(late.options.member)->removed)
    fail("an intact member was expelled");
  start(late);
}

void OperatorSimulation::lose_disks() {
  const std::size_t count = 1 + rng_.below(size_ - 1);
  const bool return_empty = rng_.chance(0.5);
  for (std::size_t i = 0; i < count; ++i) {
    const Machine& lost = any_machine();
    if (return_empty) add_machine(&lost);
    discard(lost.options.member);
    ++result_.replication.wipes;
  }
  pass(Seconds{5});
  if (count == 1 && return_empty && !await(Seconds{60}, [this] { return is_healthy(); }))
    fail("an emptied node did not replace its predecessor");
}

void OperatorSimulation::cut_link() {
  constexpr Seconds serves_after{10}, cut_time{18};
  const MemberNumber one = any_machine().options.member;
  MemberNumber other = one;
  while (other == one) other = any_machine().options.member;
  network_.stall(one, other, now_ + cut_time);
  network_.stall(other, one, now_ + cut_time);
  pass(serves_after);
  for (Seconds passed = serves_after; passed < cut_time; ++passed) {
    bool has_ready = false;
    for (const auto& [number, machine] : members_) {
      const broker::ReplicationStatus status = machine->core().status();
      const broker::ClusterView& view = machine->node->shard(0).settings().cluster;
      if (status.is_witness || status.yields_to != 0 || !view.can_publish()) continue;
      has_ready = true;
      if (status.has_outage)
        return fail("node " + std::to_string(number) +
                    " is ready, and lacks lanes behind a cut link");
    }
    if (!has_ready && passed + Seconds{1} == cut_time) fail("no node is ready with a cut link");
    pass(Seconds{1});
  }
}

void OperatorSimulation::fill_disk() {
  Machine& full = any_machine();
  full.shortage = 2;
  ++result_.full_disks;
  pass(Seconds{10});
  if (std::ranges::count(full.node->shard(0).settings().cluster.homes, full.options.member) != 0)
    fail("a node without disk space leads lanes");
  full.shortage = 0;
}

// Its store time goes on where it stopped, and its wall clock is off by up to a day.
void OperatorSimulation::boot_with_wrong_clock() {
  constexpr Seconds downtime{6};
  constexpr std::int64_t day = 86'400'000, tolerance = 200;
  Machine& booting = any_machine();
  crash(booting);
  pass(downtime);
  booting.options.clock.ahead -= downtime;
  booting.options.clock.wall_ahead = static_cast<std::int64_t>(rng_.below(2 * day)) - day;
  ++result_.replication.clock_jumps;
  start(booting);
  for (const Instant end = now_ + Seconds{5}; now_ < end; step()) {
    for (const auto& [number, machine] : members_) {
      const broker::ClusterView& view = machine->node->shard(0).settings().cluster;
      const bool serves = view.can_publish() || std::ranges::count(view.homes, number) != 0;
      const auto error =
          static_cast<std::int64_t>(machine->node->wall_time(now_) - SimNode::wall_now(now_));
      if (serves && std::abs(error) > tolerance)
        return fail("node " + std::to_string(number) + " serves with a time that is off by " +
                    std::to_string(error) + " ms");
    }
  }
  booting.options.clock.wall_ahead = 0;
  booting.node->jump_clocks({}, 0);
  pass(Seconds{2});
}

void OperatorSimulation::retire() {
  for (std::size_t left = 1 + rng_.below(size_ - 1); left != 0; --left) {
    Machine& leaving = any_machine();
    const MemberNumber number = leaving.options.member;
    if (leaving.core().status().may_lead == std::vector{number}) continue;
    leaving.core().controller().retire();
    ++result_.replication.drains;
    const bool is_removed = await(Seconds{60}, [&] {
      leaving.core().controller().remove(number);
      return any_machine().file.directory.find(number)->removed;
    });
    discard(number);
    if (!is_removed || !await(Seconds{30}, [this] { return is_healthy(); }))
      return fail("node " + std::to_string(number) + " was not retired");
  }
}

}  // namespace naru::test
