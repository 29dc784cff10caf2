// broker/session/hop/joined_report.hpp
//
// The packaged rules make a stream record and a report for `$state` of each message. In a
// replicated cluster they travel as one hop, which needs Feature::joined_reports.
//
// The leader usually commits both in one unit, and answers once. Otherwise it handles them apart,
// and answers each with `half_answer` set in the number. LaneRelay then awaits both answers.
//
// Pure functions. Any thread.
#pragma once

#include <vector>

#include "broker/session/hop/hops_to_lane.hpp"

namespace naru::broker {

inline constexpr std::uint64_t half_answer = std::uint64_t{1} << 42;

// Joins each report to the record of the same message and key that directly precedes it.
void join_reports(std::vector<hop::StreamAppend>& appends);
// Returns the report, with the record's reply. REQUIRES: the record has one.
hop::StreamAppend take_report(hop::StreamAppend& record);

}  // namespace naru::broker
