// broker/fleet/device/state_condition.hpp
//
// StateCondition is an expression over a device's reported state, such as `speed = 0`. It guards a
// command, and selects the devices of a campaign.
//
// No IO. Any thread. Bounded like an Expression.
#pragma once

#include "broker/fleet/device/device_state.hpp"
#include "broker/fleet/device/state_expression.hpp"
#include "broker/rules/measurement_times.hpp"
#include "broker/session/command/command_guard.hpp"

namespace naru::broker {

// What a guard has found in a state.
struct GuardReading {
  Bytes failure;  // Empty if the guard holds.
  // Without a failure, the time of the oldest value that was read. Empty if no value was read.
  std::optional<WallMillis> oldest_at{};
};

class StateCondition {
 public:
  static Result<StateCondition> parse(BytesView text);

  // Returns nothing if the condition is unknown, as when it compares a value that is missing or of
  // another type.
  std::optional<bool> test(BytesView device, const StateSection& reported,
                           const ConditionContext& context = {}) const {
    return evaluate(device, reported, context, true, nullptr);
  }
  // Returns why the condition does not hold, or an empty string if it does. See Scope::is_strict.
  Bytes check(BytesView device, const StateSection& reported, const ConditionContext& context = {},
              bool is_strict = false) const;
  // Fails if a value that it reads is missing, unfit, older than `max_age_s` or from before
  // `connected_at`. A `max_age_s` of 0 accepts any age.
  GuardReading check_values(const StateSection& reported, WallMillis now, std::uint64_t max_age_s,
                            WallMillis connected_at, const ConditionContext& context = {}) const;
  const FieldList& fields() const { return fields_; }

 private:
  // Sets `failure`, unless that is null or the condition holds.
  std::optional<bool> evaluate(BytesView device, const StateSection& reported,
                               const ConditionContext& context, bool is_strict,
                               Bytes* failure) const;

  Expression expression_;
  FieldList fields_;
};

// Fails if the command must not be delivered now.
GuardReading check_guard(const CommandGuard& guard, BytesView device, const StateSection& reported,
                         WallMillis now, WallMillis connected_at = 0,
                         const ConditionContext& context = {});

// Adds the times of the reported values that the condition reads.
void add_condition_times(BytesView condition, const StateLeaves& reported, MeasurementTimes& times);

}  // namespace naru::broker
