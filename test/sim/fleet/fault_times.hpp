// test/sim/fleet/fault_times.hpp
//
// For checkers of promises that hold only while the fleet's broker has no fault.
#pragma once

#include "test/sim/fleet/world.hpp"

namespace naru::test {

// FaultTimes remembers when a node was down, paused, cut off or without disk space.
class FaultTimes {
 public:
  // Call in every step.
  void step(const World& world) {
    bool has_fault = world.is_cluster() && !world.network()->is_whole();
    std::uint32_t runs = 0;
    for (const Server* const server : world.servers()) {
      has_fault = has_fault || !server->is_running() || server->is_disk_full();
      runs += server->run();
    }
    has_fault = std::exchange(runs_, runs) != runs || has_fault;
    if (has_fault && !has_fault_) faults_.push_back({world.wall(), 0});
    if (has_fault || has_fault_) faults_.back().to = world.wall();
    has_fault_ = has_fault;
  }

  WallMillis last() const { return faults_.empty() ? 0 : faults_.back().to; }
  bool overlaps(WallMillis from, WallMillis to) const {
    const auto next = std::ranges::lower_bound(faults_, from, {}, &Fault::to);
    return next != faults_.end() && next->from <= to;
  }

 private:
  struct Fault {
    WallMillis from = 0, to = 0;
  };

  std::vector<Fault> faults_;
  std::uint32_t runs_ = 0;
  bool has_fault_ = false;
};

// Grace delays the verdict on work that is overdue. The nodes have no rounds in skipped time, so
// they get some now. The later tries also let the monotonic clock pass, for elections and refills.
class Grace {
 public:
  // Call when the work is found undone. Returns false if it has had enough tries without a fault.
  bool extend(const World& world, const FaultTimes& faults) {
    constexpr unsigned skipping_tries = 4, tries_max = 30;
    if (faults.last() >= extended_at_) tries_ = 0;
    extended_at_ = world.wall();
    if (++tries_ > skipping_tries) busy_until_ = world.now() + Seconds{1};
    return tries_ <= tries_max;
  }
  void reset() { tries_ = 0; }
  bool is_busy(const World& world) const { return world.now() < busy_until_; }

 private:
  unsigned tries_ = 0;
  WallMillis extended_at_ = 0;
  Instant busy_until_;
};

}  // namespace naru::test
