// broker/fleet/alert/trip_step.hpp
//
// The steps of a trip.
//
//   parked --begin is true--> open --end is true--> stopping --it has lasted--> parked
//
// An open trip also ends when its carried tags change, and when no sample has shown it to go on for
// the time `silent`. A sample shows that by movement, or by a new value of a condition or of the
// speed beside a recent fix.
//
// No IO. Any thread.
#pragma once

#include "broker/fleet/alert/definition_step.hpp"
#include "broker/fleet/alert/open_trip.hpp"

namespace naru::broker {

// Returns the speed, the fix and the odometer of the selected trip. REQUIRES: the step has a
// sample.
TripSample measure_sample(DefinitionStep& step);
// A trip that was stored below format 4 lacks OpenTrip::heard_at. Returns the latest time
// that it can have, by the state before the next sample.
WallMillis latest_heard_at(const CompiledDefinition& definition, const OpenTrip& trip,
                           const StateReading& before, WallMillis now);
// Ends the trip if it was over before the sample, or before now.
void pass_trip_time(DefinitionStep& step);
// REQUIRES: the step has a sample.
void apply_to_trip(DefinitionStep& step);
// For a late sample: adds its fix to the open trip if no newer fix is known. The sample is left
// out if it has more than a fix, or if its trip is recorded.
void apply_late_fix(DefinitionStep& step);
// A tag can begin a trip before older samples arrive. Such a sample only moves the trip's start,
// and the result is true. If it belongs to a trip of its own tags, the later trip is withdrawn
// instead.
bool apply_before_trip(DefinitionStep& step);
// Returns true if the device is still where its trip or its parking place has it.
bool has_stayed(DefinitionStep& step);

}  // namespace naru::broker
