// test/sim/operator_simulation.hpp
//
// OperatorSimulation runs three or five replicated nodes through the faults that involve an
// operator: traded addresses, lost disks up to all but one, a cut link, a nearly full disk, a boot
// with a wrong clock, and retirements. After each, a model operator does what the nodes advise, and
// then every lane must serve again.
//
// It has no clients. A command in each of some lanes shows whether data and deadlines survive.
//
// No IO. One thread; a value that runs once.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "test/sim/peer_network.hpp"
#include "test/sim/simulation.hpp"

namespace naru::test {

class OperatorSimulation {
 public:
  explicit OperatorSimulation(SimOptions options);
  SimResult run();

 private:
  using MemberNumber = broker::MemberNumber;
  struct Machine {
    storage::FaultKv disk;
    SimNodeOptions options;
    SimClusterFile file;
    broker::ClusterClock::Leads leads;
    cluster::NodeAt at;
    std::uint8_t shortage = 0;
    std::unique_ptr<SimNode> node;  // Null while it is down.

    broker::Replication& core() const { return node->replication()->core(); }
  };

  // ---- operator_simulation.cpp
  // Adds an empty machine that asks to join. It takes the name or the address of `replaced`.
  void add_machine(const Machine* replaced);
  void start(Machine& machine);
  void crash(Machine& machine);
  void discard(MemberNumber number);
  void step();
  void ask_to_join();
  void pass(Duration time);
  bool await(Duration limit, const std::function<bool()>& holds);
  Machine& any_machine();
  bool is_healthy() const;
  void follow_advice();
  void store_commands();
  void check_commands();
  void fail(std::string why) { result_.failures.push_back(std::move(why)); }

  // ---- operator_faults.cpp
  void trade_addresses();
  void lose_disks();
  void cut_link();
  void fill_disk();
  void boot_with_wrong_clock();
  void retire();

  const SimOptions options_;
  Rng rng_;
  const std::size_t size_;
  const bool has_names_;
  PeerNetwork network_;
  std::map<MemberNumber, std::unique_ptr<Machine>> members_;
  std::deque<std::unique_ptr<Machine>> joiners_;
  std::uint8_t machines_made_ = 0;
  std::map<Bytes, Instant> deadlines_;  // Of the commands, by device.
  Instant now_;
  SimResult result_;
};

}  // namespace naru::test
