// test/sim/operator_simulation.cpp
#include "test/sim/operator_simulation.hpp"

#include <algorithm>
#include <array>

#include "broker/replication/placement/quorum_checks.hpp"
#include "cluster/lanes/replica_plan.hpp"

namespace naru::test {

namespace {

constexpr std::size_t operator_faults = 2, machines_max = 5 + 4 * operator_faults;
constexpr Seconds command_lifetime{36'000};

}  // namespace

OperatorSimulation::OperatorSimulation(SimOptions options)
    : options_(std::move(options)),
      rng_(options_.seed),
      size_(options_.seed / 6 % 2 == 0 ? 5 : 3),
      has_names_(rng_.chance(0.5)),
      network_(machines_max, 0, rng_.fork()) {
  std::vector<cluster::NodeAt> founders;
  while (joiners_.size() < size_) {
    add_machine(nullptr);
    founders.push_back(joiners_.back()->at);
  }
  joiners_.back()->options.replication.is_witness = size_ == 3 && rng_.chance(0.3);
  cluster::ClusterId id;
  id.bytes[0] = 1;
  cluster::Directory directory = cluster::create_directory(id, "sim", founders);
  directory.format_version = format_version_max;
  cluster::begin_replication(directory, true);
  for (std::unique_ptr<Machine>& each : std::exchange(joiners_, {})) {
    each->file.directory = directory;
    start(*each);
    const MemberNumber number = each->options.member;
    members_[number] = std::move(each);
  }
}

void OperatorSimulation::add_machine(const Machine* replaced) {
  Machine& machine = *joiners_.emplace_back(std::make_unique<Machine>());
  SimNodeOptions& own = machine.options;
  own.member = ++machines_made_;
  own.shards = 1;
  own.file = &machine.file;
  own.leads = &machine.leads;
  own.settings.planted = options_.planted;
  own.clock.ahead = Seconds{static_cast<std::int64_t>(1'000 + rng_.below(100'000))};
  own.replication.settle_time = Seconds{1};
  if (has_names_) own.replication.name = "node-" + std::to_string(own.member);
  machine.at.node = SimNode::id_of(own.member);
  machine.at.address.port = own.member;
  if (replaced == nullptr) return;
  own.replication = replaced->options.replication;
  if (!has_names_) machine.at.address = replaced->at.address;
}

void OperatorSimulation::start(Machine& machine) {
  machine.node = std::make_unique<SimNode>(machine.disk, machine.options, rng_.fork());
  machine.node->start(now_);
  if (machine.node->recovered().unreadable != 0) fail("a start found unreadable rows");
}

void OperatorSimulation::crash(Machine& machine) {
  network_.on_dead(machine.options.member, now_);
  machine.node.reset();
  machine.disk.crash();
  machine.disk.heal();
  ++result_.crashes;
}

void OperatorSimulation::discard(MemberNumber number) {
  crash(*members_.at(number));
  members_.erase(number);
}

void OperatorSimulation::step() {
  now_ = now_ + Millis{static_cast<std::int64_t>(1 + rng_.below(20))};
  PeerNetwork::Nodes nodes(machines_max);
  for (const auto& [number, machine] : members_) nodes[number - 1u] = machine->node.get();
  network_.step(nodes, now_);
  for (const auto& [number, machine] : members_) {
    if (!machine->node) continue;
    machine->core().set_shortage(machine->shortage);
    machine->node->turn(0, now_);
    machine->node->step_committer(now_, Millis{3});
  }
  if (++result_.steps % 30 == 0) ask_to_join();
}

// Members report a new address in the same way.
void OperatorSimulation::ask_to_join() {
  for (const auto& [number, machine] : members_) {
    if (machine->node && machine->file.directory.find(number)->at != machine->at)
      machine->core().controller().admit(machine->at);
  }
  const Machine& asked = any_machine();
  if (joiners_.empty() || !asked.node) return;
  Machine& joiner = *joiners_.front();
  if (asked.file.directory.find(joiner.at.node) == nullptr)
    return asked.core().controller().admit(joiner.at);
  joiner.file.directory = asked.file.directory;
  start(joiner);
  members_[joiner.options.member] = std::move(joiners_.front());
  joiners_.pop_front();
  ++result_.replication.joins;
}

void OperatorSimulation::pass(Duration time) {
  for (const Instant end = now_ + time; now_ < end;) step();
}

bool OperatorSimulation::await(Duration limit, const std::function<bool()>& holds) {
  for (const Instant end = now_ + limit; now_ < end;) {
    pass(Millis{500});
    if (holds()) return true;
  }
  return false;
}

OperatorSimulation::Machine& OperatorSimulation::any_machine() {
  return *std::next(members_.begin(), static_cast<std::ptrdiff_t>(rng_.below(members_.size())))
              ->second;
}

bool OperatorSimulation::is_healthy() const {
  return joiners_.empty() && std::ranges::all_of(members_, [this](const auto& each) {
           const broker::ReplicationStatus status = each.second->core().status();
           const broker::ClusterView& view = each.second->node->shard(0).settings().cluster;
           return view.is_whole && view.can_publish() && status.are_roles_known &&
                  status.yields_to == 0 && status.reached.size() == members_.size() &&
                  std::ranges::all_of(status.groups, &broker::LaneStatus::is_complete);
         });
}

// As `naru nodes` advises: forget a lost member, by force if that is refused, and restart lost
// lanes.
void OperatorSimulation::follow_advice() {
  Machine& asked = any_machine();
  const broker::ReplicationStatus status = asked.core().status();
  for (const MemberNumber each : broker::awaited_voters(status)) {
    if (std::ranges::count(status.removed, each) != 0)
      fail("node " + std::to_string(each) +
           " was removed without force, and took a lane's majority");
  }
  const auto& listed = asked.file.directory.members;
  const auto lost = std::ranges::find_if(listed, [this](const cluster::DirectoryMember& each) {
    return !each.removed && !members_.contains(each.number) &&
           (joiners_.empty() || each.at != joiners_.front()->at);
  });
  if (lost == listed.end()) {
    for (const broker::StuckLane& stuck : status.stuck) {
      if (!stuck.has_copy)
        std::erase_if(deadlines_,
                      [&](const auto& each) { return cluster::lane_of(each.first) == stuck.lane; });
    }
    asked.core().controller().restart_stuck_lanes();
    return;
  }
  const MemberNumber number = lost->number;
  asked.core().controller().remove(number);
  if (await(Seconds{7}, [&] { return asked.file.directory.find(number)->removed; })) return;
  const broker::ReplicationStatus after = asked.core().status();
  const auto is_blocked = [&](const broker::LaneStatus& group) {
    return group.leader == 0 && broker::needs_member(after, group, number);
  };
  if (after.has_majority && std::ranges::none_of(after.groups, is_blocked)) return;
  cluster::Directory forced = asked.file.directory;
  cluster::abandon_member(forced, number, asked.node->wall_time(asked.node->time()));
  for (const auto& [other, machine] : members_) {
    crash(*machine);
    machine->file.directory = forced;
    start(*machine);
  }
}

void OperatorSimulation::store_commands() {
  constexpr int devices = 64;
  for (int i = 0; i < devices; ++i) {
    broker::NewCommand command;
    command.device = command.id = command.name = "car" + std::to_string(i);
    const broker::LaneId lane = cluster::lane_of(command.device);
    for (const auto& [number, machine] : members_) {
      command.expires_at = machine->node->store_time(now_ + command_lifetime);
      command.expires_wall = SimNode::wall_now(now_ + command_lifetime);
      if (machine->node->home_of(lane).submit(command, 0))
        deadlines_[command.device] = now_ + command_lifetime;
    }
  }
  pass(Seconds{3});
  // A handover may have dropped some.
  std::erase_if(deadlines_, [this](const auto& each) {
    return std::ranges::none_of(members_, [&](const auto& member) {
      broker::LaneState* const replica =
          member.second->core().replica_of(cluster::lane_of(each.first));
      return replica != nullptr && replica->ledger().find(each.first, each.first) != nullptr;
    });
  });
  result_.commands = deadlines_.size();
  if (deadlines_.size() < devices / 2) fail("the commands were not stored");
}

void OperatorSimulation::check_commands() {
  for (const auto& [device, deadline] : deadlines_) {
    for (const auto& [number, machine] : members_) {
      broker::LaneState* const replica = machine->core().replica_of(cluster::lane_of(device));
      if (replica == nullptr) continue;
      const storage::CommandRow* const row = replica->ledger().find(device, device);
      const std::string name = "the command of " + device + " on node " + std::to_string(number);
      if (row == nullptr) return fail(name + " is lost");
      const auto slip =
          static_cast<std::int64_t>(row->expires_at - machine->node->store_time(deadline));
      if (std::abs(slip) > 2'000)
        return fail(name + " expires " + std::to_string(slip) + " ms late");
    }
  }
}

SimResult OperatorSimulation::run() {
  constexpr std::array faults{
      &OperatorSimulation::retire,     &OperatorSimulation::trade_addresses,
      &OperatorSimulation::lose_disks, &OperatorSimulation::boot_with_wrong_clock,
      &OperatorSimulation::cut_link,   &OperatorSimulation::fill_disk};
  const auto has_recovered = [this] { return is_healthy(); };
  if (!await(Seconds{30}, has_recovered)) fail("the cluster does not form");
  store_commands();
  for (std::size_t i = 0; i < operator_faults && result_.failures.empty(); ++i) {
    const std::size_t kind = (i == 0 ? options_.seed : rng_.next()) % faults.size();
    if (options_.verbose) std::printf("fault %zu on %zu nodes\n", kind, size_);
    (this->*faults[kind])();
    while (members_.size() + joiners_.size() < size_) add_machine(nullptr);
    for (const Instant end = now_ + Seconds{300};
         result_.failures.empty() && !await(Seconds{4}, has_recovered);) {
      follow_advice();
      if (now_ > end) fail("not every lane serves, although the operator has followed the advice");
    }
    if (result_.failures.empty()) check_commands();
  }
  result_.hash = rng_.next();
  return result_;
}

}  // namespace naru::test
