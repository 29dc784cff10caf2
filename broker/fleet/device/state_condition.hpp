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

class StateCondition {
 public:
  static Result<StateCondition> parse(BytesView text);

  // Returns why the condition does not hold, or an empty string if it does. See Scope::is_strict.
  Bytes check(BytesView device, const StateSection& reported, const ConditionContext& context = {},
              bool is_strict = false) const;
  // Returns why a value that it reads is missing, unfit, older than `max_age_s` or from before
  // `connected_at`, or an empty string. A `max_age_s` of 0 accepts any age.
  Bytes check_values(const StateSection& reported, WallMillis now, std::uint64_t max_age_s,
                     WallMillis connected_at, const ConditionContext& context = {}) const;
  const FieldList& fields() const { return fields_; }

 private:
  Expression expression_;
  FieldList fields_;
};

// Returns why the command must not be delivered now, or an empty string.
Bytes check_guard(const CommandGuard& guard, BytesView device, const StateSection& reported,
                  WallMillis now, WallMillis connected_at = 0,
                  const ConditionContext& context = {});

// Adds the times of the reported values that the condition reads.
void add_condition_times(BytesView condition, const StateLeaves& reported, MeasurementTimes& times);

}  // namespace naru::broker
