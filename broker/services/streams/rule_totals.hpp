// broker/services/streams/rule_totals.hpp
//
// What all shards together have made of the messages that rules match, as /v1/rules and the metrics
// tell it.
//
// Sans-IO values. One element a rule, in the order of the configuration.
#pragma once

#include <vector>

#include "broker/calls/call.hpp"
#include "broker/session/context/shard_counters.hpp"
#include "storage/base/bytes.hpp"

namespace naru::broker {

class ShardCore;

struct RuleTotals {
  Bytes name;
  std::vector<Bytes> from;
  Bytes stream;
  RuleCounts counts;
  bool enabled = true;
};

std::vector<RuleTotals> rules_on(ShardCore& core);
void add_counts(std::vector<RuleTotals>& total, const std::vector<RuleTotals>& part);

awaitable<std::vector<RuleTotals>> ask_rules(Control* control);

}  // namespace naru::broker
