// broker/fleet/lane/guard_runs.hpp
//
// GuardRuns follows the states of the devices that have a guard with for_s. A run begins when a
// command first asks for it. Runs are not stored, so a new leader begins them again.
//
// No IO. Used on one shard. Owned by LaneDeviceStates. Bounded by the open commands.
#pragma once

#include "broker/fleet/device/guard_run.hpp"
#include "broker/session/leader/device_rows.hpp"

namespace naru::broker {

class GuardRuns {
 public:
  GuardRuns(LaneContext& context, const DeviceRows& rows) : context_(context), rows_(rows) {}

  // Returns for how long the guard's condition has held in `state`, the device's newest. Time from
  // before the run or the connection does not count: the device may not have sent all of it yet.
  std::uint64_t held_ms(const LaneState& lane, BytesView device, const DeviceState& state,
                        const CommandGuard& guard, WallMillis connected_at) const;
  // Returns true if observe() must see each sample of the device.
  bool follows(BytesView device) const { return runs_.of(device).contains(device); }
  // Call after each change of the state or its fitness.
  void observe(const LaneState& lane, BytesView device, const DeviceState& state) const;
  // Merges a sample that may be late, as DeviceState::merge() does, and observes the result.
  bool merge(const LaneState& lane, BytesView device, DeviceState& state, const StateUpdate& sample,
             WallMillis at, StateSection::Order order) const;
  // Call for a report of this time that has not reached the state.
  void note_missed(BytesView device, WallMillis at) const;
  // Call when the clock may have jumped forward. The jump would count as part of each run.
  void restart_all() const {
    runs_.each([](auto& devices) { devices.clear(); });
  }
  // Call on each tick. Forgets the runs whose commands have ended.
  void sweep();

 private:
  struct Entry {
    Bytes condition;
    std::uint64_t max_age_s = 0;
    GuardRun run;
    WallMillis begun_at = 0;
  };

  static void drop_unused(const LaneState& lane, BytesView device, std::vector<Entry>& entries);

  LaneContext& context_;
  const DeviceRows& rows_;
  LaneLocal<TextMap<std::vector<Entry>>> runs_{context_.leading};  // By device. No list is empty.
  LaneId swept_ = 0;                                               // By the last tick.
};

// Returns what conditions read beside the state. It borrows from `state`. A coordinate without its
// partner counts, so that it does not interrupt a run.
ConditionContext context_of_state(const LaneContext& context, const DeviceRows& rows,
                                  const LaneState& lane, BytesView device,
                                  const DeviceState& state);

}  // namespace naru::broker
