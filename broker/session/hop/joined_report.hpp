// broker/session/hop/joined_report.hpp
//
// The packaged rules make a stream record and a report for `$state` of each message. They travel as
// one hop.
//
// The leader usually commits both in one unit, and answers once. Otherwise it answers for each with
// `half_answer` set in the number, and the sender's LaneRouter awaits both answers.
//
// Pure functions. Any thread.
#pragma once

#include <vector>

#include "broker/session/hop/hops_to_lane.hpp"

namespace naru::broker {

inline constexpr std::uint64_t half_answer = std::uint64_t{1} << 62;

inline ReplyTo half_of(ReplyTo reply) {
  if (reply.number != 0) reply.number |= half_answer;
  return reply;
}

// Joins each report to a neighbouring record of the same message and key.
void join_reports(std::vector<hop::StreamAppend>& appends);
// Returns the report, with half of the record's reply. REQUIRES: the record has one.
hop::StreamAppend take_report(hop::StreamAppend& record);

}  // namespace naru::broker
