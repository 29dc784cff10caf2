// broker/fleet/rollout/device_outcome.hpp
//
// judge_device() says how far a rollout has come on one device, from its command and its reports.
//
// A pure function. Any thread.
#pragma once

#include <array>

#include "broker/fleet/device/state_condition.hpp"
#include "broker/session/command/ledger.hpp"

namespace naru::broker {

// The order is a stored format.
enum class RolloutHealth : std::uint8_t {
  pending,  // It has no command.
  offline,
  in_progress,  // It is online, and has not begun to act.
  unconfirmed,  // It has begun to act, and its reports prove nothing yet.
  healthy,
  unhealthy,
  silent,  // It was unconfirmed for too long.
  failed,
  skipped,  // Its command has ended before it acted, or a later command has replaced its effect.
};
inline constexpr auto rollout_health_names =
    std::to_array<BytesView>({"pending", "offline", "in_progress", "unconfirmed", "healthy",
                              "unhealthy", "silent", "failed", "skipped"});

struct HealthRule {
  // `healthy` is a condition, or empty if each success is healthy.
  static Result<HealthRule> parse(const Bytes& healthy, WallMillis report_within);

  // Neither holds while the condition is null, as for a value that was never reported.
  std::optional<StateCondition> condition, negation;
  WallMillis report_within = 0;
};

struct DeviceOutcome {
  RolloutHealth health = RolloutHealth::pending;
  Bytes reason{};          // Set if it is unconfirmed, unhealthy, silent or replaced.
  bool has_acted = false;  // False again once it has a successor.
};

struct DeviceEvidence {
  const CommandRow* command = nullptr;  // Null if the device has none.
  bool is_online = false;
  const StateSection& reported;
  ConditionContext context{};
  // The newest later command of the same group that is open or has succeeded, or null.
  const CommandRow* successor = nullptr;
};

DeviceOutcome judge_device(const DeviceEvidence& device, const HealthRule& rule, WallMillis now);

}  // namespace naru::broker
