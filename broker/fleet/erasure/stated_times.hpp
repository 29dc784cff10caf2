// broker/fleet/erasure/stated_times.hpp
//
// Dates a payload by its own text, where neither a rule nor a property says when it was measured.
//
// Pure functions. Any thread. A payload nests at most scan_depth_max levels.
#pragma once

#include "broker/fleet/erasure/erasure_matcher.hpp"

namespace naru::broker {

// A time of the range covers a report if it has one of the usual_time_names, at any depth. Any
// other time of the range is doubtful, and so is a payload that is not JSON.
ErasureMatch match_report_times(const storage::ErasureScope& scope, BytesView payload,
                                const LocalTime& local = {});

// For one of the broker's events that carries no MeasurementTimes. It is doubtful if it quotes
// reported values, because those can be older than the event.
ErasureMatch match_event_times(const storage::ErasureScope& scope, BytesView payload);

}  // namespace naru::broker
