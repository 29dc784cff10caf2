// broker/fleet/device/guard_run.hpp
//
// GuardRun proves that a guard's condition has held for a time. It goes by the times of the
// measurements and has no timer, so a car that falls silent at a red light proves nothing.
//
// A run ends with a state in which the condition is not proved, with a gap of more than max_age_s
// between two measurements, and with a late sample from within the run.
//
// No IO. A value.
#pragma once

#include "broker/fleet/device/state_condition.hpp"

namespace naru::broker {

class GuardRun {
 public:
  GuardRun(StateCondition condition, std::uint64_t max_age_s)
      : condition_(std::move(condition)), gap_max_(max_age_s * 1000) {}

  // Call after each sample, and after each other change of what the condition reads.
  void observe(BytesView device, const StateSection& reported, WallMillis now,
               const ConditionContext& context);
  // Call before observe() for a sample that has lost against a newer value.
  void note_late(WallMillis at) {
    if (at >= since_) since_ = 0;
  }
  // Returns for how long the condition is proved to have held, from `earliest` at the earliest up
  // to the newest measurement.
  std::uint64_t held_ms(WallMillis earliest) const {
    const WallMillis since = std::max(since_, earliest);
    return since_ == 0 ? 0 : std::max(until_, since) - since;
  }

 private:
  StateCondition condition_;
  WallMillis gap_max_;
  WallMillis since_ = 0;  // The newest measurement time at the start of the run; 0 without a run.
  WallMillis until_ = 0;  // When the oldest of the present values was measured.
};

}  // namespace naru::broker
