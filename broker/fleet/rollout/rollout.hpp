// broker/fleet/rollout/rollout.hpp
//
// A Rollout divides a campaign's list of devices into stages, and decides from their outcomes when
// the next stage opens and when it pauses. Only the devices before open_end() may get the command.
//
// A stage passes once it has had enough results for the time of the soak. Its unconfirmed devices
// must then be too few to pause the rollout, even if all of them turn out bad. Half
// of its healthy devices must have been awake since: a device that has died looks like one asleep.
//
// A skipped device is no evidence, so the open stage takes another one in its place. A stage that
// passes before it is full leaves its free places to the next one.
//
// No IO. Values. Their fields are a stored format.
#pragma once

#include <vector>

#include "broker/fleet/rollout/device_outcome.hpp"

namespace naru::broker {

inline constexpr std::size_t rollout_stages_max = 16;

// The devices of a stage and of all before it.
struct StageSize {
  std::uint64_t amount = 0;  // In thousandths of a percent, or in devices.
  bool is_share = false;

  template <class Archive>
  void fields(Archive& a) {
    a(amount, is_share);
  }
};
// Reads "10%", "0.5%" or "200".
std::optional<StageSize> parse_stage_size(BytesView text);

struct RolloutPlan {
  std::vector<StageSize> sizes;  // A last stage has the devices that these leave.
  std::uint64_t soak_s = 0;
  Bytes healthy;  // A condition, or empty.
  std::uint64_t report_within_s = 3600;
  std::uint64_t enough_percent = 80, pause_percent = 10;

  template <class Archive>
  void fields(Archive& a) {
    a(sizes, soak_s, healthy, report_within_s, enough_percent, pause_percent);
  }
};

struct StageCounts {
  std::vector<std::uint64_t> by_health = std::vector<std::uint64_t>(rollout_health_names.size());

  std::uint64_t& operator[](RolloutHealth health) {
    return by_health[static_cast<std::size_t>(health)];
  }
  std::uint64_t operator[](RolloutHealth health) const {
    return by_health[static_cast<std::size_t>(health)];
  }
  template <class Archive>
  void fields(Archive& a) {
    a(by_health);
  }
};

struct RolloutStage {
  std::uint64_t first = 0, end = 0;  // Places in the campaign's list.
  WallMillis opened_at = 0;
  StageCounts counts{};
  // Set if the operator has resumed the rollout in spite of this stage, with so many bad devices.
  bool is_accepted = false;
  std::uint64_t accepted_bad = 0;

  template <class Archive>
  void fields(Archive& a) {
    a(first, end, opened_at, counts, is_accepted, accepted_bad);
  }
};

// What Rollout needs to know of its campaign.
struct RolloutProgress {
  std::uint64_t sent = 0;   // The devices before this place have the command.
  bool can_send = true;     // Cleared while no device is awake for the open stage's free places.
  WallMillis lifetime = 0;  // Of a command.
  std::uint64_t survivors = 0;  // The open stage's healthy devices, awake since soak_end().
};

struct Rollout {
  enum class Phase : std::uint8_t { running, paused, halted, passed };  // It halts by itself.
  static constexpr std::uint64_t all_followed = UINT64_MAX;

  RolloutPlan plan;
  std::vector<RolloutStage> stages;
  std::uint64_t open = 0;  // The index of the newest open stage.
  Phase phase = Phase::running;
  WallMillis soaks_since = 0;  // 0 unless the open stage has enough results.
  Bytes halt_reason;
  // After a pause or its end, the commands before this place in the list have followed.
  std::uint64_t followed = all_followed;
  bool is_announced = true;  // Cleared until the event of a halt is published.

  // Without devices it has no stage, and is not valid.
  static Rollout begin(RolloutPlan plan, std::uint64_t devices);
  bool is_valid() const;
  bool is_paused() const { return phase == Phase::paused || phase == Phase::halted; }
  std::uint64_t open_end() const { return stages[open].end; }
  bool is_in_last_stage() const { return open + 1 == stages.size(); }
  WallMillis soak_end() const { return soaks_since + plan.soak_s * 1000; }
  std::uint64_t count(RolloutHealth health) const;  // In the open stages.
  // Returns true if a device has the command, and has not begun to act.
  bool has_waiting_devices() const;
  // Returns true if the open stage could only go on when one of its offline devices returns.
  bool waits_for_offline_devices() const;
  std::size_t stage_of(std::uint64_t place) const;

  // Takes the present counts of all open stages.
  void take_counts(std::vector<StageCounts> counts);
  // Halts, or opens the next stage, by those counts.
  void decide(WallMillis now, const RolloutProgress& progress);
  // Each returns false if the phase does not allow it.
  bool pause();
  bool resume();
  // Returns why the next stage does not open, or an empty string once the last has passed.
  // `picks_devices` is set if the free places of a stage wait for devices that are online.
  Bytes explain(bool picks_devices, WallMillis now) const;

  template <class Archive>
  void fields(Archive& a) {
    a(plan, stages, open, phase, soaks_since, halt_reason, followed, is_announced);
  }

 private:
  bool needs_survivors() const;
  void halt(Bytes reason);
  void replace_skipped_devices();
  void move_end(std::size_t index, std::uint64_t end);
};

}  // namespace naru::broker
