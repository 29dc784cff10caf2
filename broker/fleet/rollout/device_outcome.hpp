// broker/fleet/rollout/device_outcome.hpp
//
// judge_device() says how far a rollout has come on one device, from its command and its reports.
//
// A pure function. Any thread.
#pragma once

#include <array>
#include <span>

#include "broker/fleet/device/state_condition.hpp"
#include "broker/fleet/firmware/command_image.hpp"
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
  // It says nothing about the command: that has ended before the device acted, the device did not
  // need it, or a later command has replaced its effect.
  skipped,
};
inline constexpr auto rollout_health_names =
    std::to_array<BytesView>({"pending", "offline", "in_progress", "unconfirmed", "healthy",
                              "unhealthy", "silent", "failed", "skipped"});

struct HealthRule {
  // `healthy` is a condition. Without one, each success is healthy, unless it is that of a firmware
  // update and the device reports another version.
  static Result<HealthRule> parse(const Bytes& healthy, WallMillis report_within);

  // Neither holds while the condition is null, as for a value that was never reported.
  std::optional<StateCondition> condition, negation;
  WallMillis report_within = 0;
};

struct DeviceOutcome {
  RolloutHealth health = RolloutHealth::pending;
  Bytes reason{};          // Empty if the health and the command's state say all.
  bool has_acted = false;  // False again once a later command is to replace the effect.
};

// Returns when the device's result `succeeded` has arrived, also after a withdrawal.
std::optional<WallMillis> time_of_success(const CommandRow& command);

struct DeviceEvidence {
  const CommandRow* command = nullptr;  // Null if the device has none.
  bool is_online = false;
  const StateSection& reported;
  ConditionContext context{};
  std::span<const CommandRow> later{};  // The later commands of the same group.
  // The last `firmware` that has arrived since the success, as JSON. Empty if none is known.
  BytesView arrived_version{};
  // The file of a firmware command that has succeeded.
  std::optional<FirmwareImage> image =
      command != nullptr && time_of_success(*command) ? image_of(*command) : std::nullopt;
};

// Returns the device's reported `firmware` as JSON if it is this version, or else an empty string.
BytesView find_version(const StateSection& reported, BytesView version);

DeviceOutcome judge_device(const DeviceEvidence& device, const HealthRule& rule, WallMillis now);

}  // namespace naru::broker
