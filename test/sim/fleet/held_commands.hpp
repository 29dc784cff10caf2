// test/sim/fleet/held_commands.hpp
//
// HoldOperator is the person who runs `naru held` after a node has started, thinks it over, and
// then releases or cancels the held commands: clocks.md and backup.md. It checks that no command
// arrives while the API lists it as held.
#pragma once

#include "test/sim/fleet/command_book.hpp"

namespace naru::test {

class HoldOperator {
 public:
  explicit HoldOperator(CommandBook& book)
      : book_(book), world_(book.world), rng_(world_.rng_for("hold operator")) {}

  void on_start();
  bool has_work() const { return has_work_; }

 private:
  void plan_look(WallMillis pause);
  void on_list(BytesView body, WallMillis asked_at);
  void decide();

  CommandBook& book_;
  World& world_;
  Rng rng_;
  bool has_work_ = false;
  std::uint64_t plans_ = 0;  // Only the last plan to look holds.
  // For each command that was listed since the last start or decision: until when it can have been
  // in transit from before its hold.
  std::map<Bytes, WallMillis> in_transit_until_;
};

}  // namespace naru::test
