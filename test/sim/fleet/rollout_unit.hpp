// test/sim/fleet/rollout_unit.hpp
//
// RolloutUnit is a model device that follows deploy/guide/firmware-protocol.md for one rollout. It
// drives, parks and sleeps, and its clock can be wrong. The checker reads the unit's true state.
//
// Owned by the part `rollouts`, which calls visit() every few hours.
#pragma once

#include <nlohmann/json_fwd.hpp>

#include "test/sim/fleet/world.hpp"

namespace naru::test {

inline constexpr const char* old_unit_version = "1.9";
inline constexpr const char* new_unit_version = "1.10";
// The `for_s` of a guard. A visit's two reports are a little further apart.
inline constexpr WallMillis unit_parking_time = 40'000;

// What the rollout's file does to a unit, once the unit has replied `succeeded`.
enum class FileEffect : std::uint8_t {
  works,
  reports_crash,    // The unit reports the new version, and `crashed`.
  stops_reporting,  // The unit crashes, and reports nothing any more.
  falls_back,       // The unit boots the old version again.
};

class RolloutUnit {
 public:
  struct Options {
    Bytes id;
    FileEffect effect = FileEffect::works;
    bool is_current = false;  // The unit has the new version from the start, and works.
    // The unit falls asleep for days when it first receives the command.
    bool is_sleeper = false;
    // A guard rejects the values of a clock that is far off. With this flag, the clock is wrong by
    // at most a few seconds until the unit reboots.
    bool must_pass_guard = false;
    // The unit sends its final reply without waiting for the PUBACKs of its reports.
    bool is_hasty = false;
  };

  RolloutUnit(World& world, Options its_options);
  RolloutUnit(const RolloutUnit&) = delete;
  RolloutUnit& operator=(const RolloutUnit&) = delete;

  // Chooses whether the unit has a network and whether it stands, reports, and repeats the present
  // step of the update. A sleeper does not wake up without `may_wake`.
  void visit(bool may_wake);
  // Reports again, shortly after visit(). A unit that has stood at a red light drives by now.
  void follow_up();
  void connect() { client_.set_network(true); }

  bool has_reported() const { return has_reported_; }        // The broker has accepted a report.
  WallMillis installed_at() const { return installed_at_; }  // no_event if it has not installed.
  bool has_installed() const { return installed_at_ != no_event; }
  // Returns true if, at some moment from `time` on, the unit had been standing for `duration`.
  // REQUIRES: `duration` is 0 or unit_parking_time.
  bool has_stood_since(WallMillis time, WallMillis duration) const;

  const Options options;
  // `asked_at` is the time of the request that the broker has answered with `go`.
  std::function<void(WallMillis asked_at)> on_go, on_install;
  std::function<void()> on_download;

 private:
  enum class Clock : std::uint8_t {
    none,  // Reports state no time.
    right,
    in_seconds,
    ahead,
    behind,
    reset_by_reboot,     // It begins in 1970.
    set_back_by_reboot,  // It continues from a time that was saved earlier.
  };

  void set_standing(bool is_standing);
  void report(std::function<void()> on_accepted = {});
  void continue_update();
  void finish_installation();
  void suffer_effect();
  void reboot();
  void on_command();
  void on_response(const nlohmann::json& response);
  bool redeem(const Bytes& url) const;

  World& world_;
  Rng rng_;
  MqttClient& client_;
  const Clock clock_;
  std::int64_t clock_error_ = 0;  // In milliseconds; positive if the clock is ahead.
  WallMillis wakes_at_ = 0;       // 0 until a sleeper falls asleep.
  bool is_asleep_ = false;
  WallMillis standing_since_ = no_event;  // no_event while the unit drives.
  // The ends of the last stop, and of the last stop that has lasted for unit_parking_time.
  WallMillis stood_until_ = 0, parked_until_ = 0;
  bool runs_new_version_, has_crashed_ = false;
  bool has_command_ = false;  // Cleared by `stop`, and when the broker accepts the final reply.
  bool has_file_ = false;
  bool is_installing_ = false;  // Set from the start of the installation until the final reply.
  bool has_reported_ = false;
  WallMillis installed_at_ = no_event;
  std::vector<WallMillis> asked_at_;  // By the token of a request.
};

}  // namespace naru::test
