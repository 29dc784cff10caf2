// broker/fleet/lane/state_fitness.hpp
//
// StateFitness stores which reported values of each device are unfit for guards, in a row beside
// the state. It also notes the devices whose clock is ahead, for the log.
//
// No IO. Used on one shard. Owned by LaneDeviceStates. Bounded by the state documents.
#pragma once

#include <set>
#include <utility>

#include "broker/fleet/device/state_section.hpp"
#include "broker/session/leader/device_rows.hpp"

namespace naru::broker {

class StateFitness {
 public:
  StateFitness(LaneContext& context, DeviceRows& rows) : context_(context), rows_(rows) {}

  // Restores the fitness of a section that was just decoded. A state without the row, as of an
  // earlier format, is fit.
  void load(const LaneState& lane, BytesView device, StateSection& reported) const;
  // Returns true if the device has no unfit value, and one of this time would be fit too.
  bool is_all_fit(const LaneState& lane, const DeviceSlot& slot, BytesView device,
                  WallMillis at) const;
  // Adds a record to the unit if the marks have changed.
  void store(LaneState& lane, BytesView device, const StateSection& reported, UnitDraft& unit);

  // Call for each sample. Counts it if its time is far in the future.
  void note_clock(BytesView device, const Evidence& evidence);
  // Returns the devices to log: each once in ten minutes, and at most 100 in that time.
  std::vector<Bytes> take_clocks_ahead() { return std::exchange(unlogged_, {}); }

 private:
  LaneContext& context_;
  DeviceRows& rows_;
  std::set<Bytes> noted_;  // The devices whose clock was ahead, until noted_until_.
  StoreMillis noted_until_ = 0;
  std::vector<Bytes> unlogged_;  // A subset of noted_.
};

}  // namespace naru::broker
