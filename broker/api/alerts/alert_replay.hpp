// broker/api/alerts/alert_replay.hpp
//
// Replays the stored records of this node's lanes through an alert that is not in force.
//
// A coroutine on shard 0, which gives the reader thread short pieces of work. Bounded by 200,000
// samples and 10 seconds.
#pragma once

#include "broker/calls/call.hpp"
#include "broker/calls/query_times.hpp"
#include "broker/rules/rule_snapshot.hpp"

namespace naru::broker {

class AlertSet;
class ZoneSet;

struct AlertReplay {
  std::shared_ptr<const AlertSet> alerts;
  std::shared_ptr<const ZoneSet> zones;
  RuleSnapshot rules;
  Bytes stream;
  Bytes device;      // Empty for all.
  QueryTimes times;  // Of receipt.
};

// Returns {stream, records, samples, raised, cleared, truncated, unknown_fields, events}. The
// counts cover all that was read, and `events` has the earliest 1,000 at most.
awaitable<Result<Json>> replay_alert(Control* control, AlertReplay plan,
                                     std::function<bool()> abandoned);
Json merge_replays(const std::vector<Json>& parts, const Query& query);

}  // namespace naru::broker
