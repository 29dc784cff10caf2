// broker/services/campaigns/stage_filler.hpp
//
// StageFiller chooses the devices of a stage as they come online, for a rollout that has selected
// its devices and has no list from its user. It scans the part of the campaign's list that has no
// command yet, and moves the devices that it chooses to the front of that part. So the devices with
// a command are still the start of the list.
//
// It passes over a device that already reports the version, until no other is left.
//
// A stage whose devices have all gone to sleep begins again: the campaign's `sent` goes back to the
// stage's start. The scan holds each open command that it passes over, so that the stage still
// reaches no more devices than its size. Sending to such a device later releases its command.
//
// Used on shard 0. One for each rollout, owned by RolloutSteps. A new one begins its scan anew.
#pragma once

#include "broker/services/campaigns/campaign.hpp"

namespace naru::broker {

// How often a rollout reads this many of its devices.
Duration scan_interval(std::uint64_t devices);

class StageFiller {
 public:
  // Scans one batch. Returns how many devices from `sent` on it has chosen, `wanted` at most.
  // REQUIRES: picks_devices(*campaign).
  awaitable<std::size_t> choose(Control* control, Campaign* campaign, std::size_t wanted);
  // Returns true while choose() should be called again at once.
  bool is_scanning() const { return place_ != 0; }
  // Returns true if the last scan has found too few devices for the open stage.
  bool is_exhausted(const Rollout& rollout) const { return exhausted_end_ == rollout.open_end(); }
  // `awake_at` is the last time at which a device of the open stage was awake. Returns true if the
  // stage is to begin again.
  bool gives_up_stage(WallMillis awake_at, WallMillis now);

 private:
  void end_scan(const Campaign& campaign, bool is_full);

  std::uint64_t place_ = 0;  // Where the scan goes on; 0 between two scans.
  Instant scan_at_;
  // When this scan began, and since when a device counts as awake. That is the start of the last
  // scan if it has left places free, so that a device which connects only briefly is found too.
  WallMillis began_at_ = 0, awake_since_ = 0;
  std::uint64_t exhausted_end_ = 0;  // The stage's end at the last scan, or 0 if it was filled.
  bool has_outdated_ = false;        // Set if this scan has seen a device without the version.
  bool takes_current_ = false;       // Set if the last whole scan has seen none.
  // It doubles each time, so that devices which wake rarely keep their places in the end.
  WallMillis patience_ = 30'000;
};

}  // namespace naru::broker
