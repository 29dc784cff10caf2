// broker/fleet/alert/alert_step.hpp
//
// The steps of an alert.
//
//   closed --when is true--> pending --it has lasted--> open --clear is true--> closed
//
// Every alert starts closed, and a value holds until it is replaced.
//
// No IO. Any thread.
#pragma once

#include "broker/fleet/alert/definition_step.hpp"

namespace naru::broker {

// Raises the alert if its condition had lasted before the sample, or before now.
void pass_alert_time(DefinitionStep& step);
// Returns true if the state clears the alert, given the result of its `when`.
bool clears_alert(DefinitionStep& step, DefinitionStep::Truth when);
// REQUIRES: the step has a sample.
void apply_to_alert(DefinitionStep& step);
// Starts `for` without a sample, if the alert is closed and the state meets its condition.
void resume_alert(DefinitionStep& step, WallMillis since);
// Passes the time and applies the sample for an alert with `silent`.
void step_silence(DefinitionStep& step);

// If the last of an alert's events is late and differs from its present state, adds that state
// again, marked `late` and `repeat`. So a consumer ends right whether or not it skips late events.
void repeat_present_states(const AlertSet& set, BytesView device, DeviceWatch& watch);

// Returns the event of a change that no report has caused.
AlertEvent forced_alert_event(BytesView alert, BytesView device, AlertEvent::Kind kind,
                              WallMillis at, BytesView reason, bool is_late = false);
inline AlertEvent forced_clear_event(const OpenAlert& alert, BytesView device, WallMillis now,
                                     BytesView reason) {
  return forced_alert_event(alert.name, device, AlertEvent::Kind::cleared,
                            std::max(now, alert.raised_at), reason);
}

}  // namespace naru::broker
