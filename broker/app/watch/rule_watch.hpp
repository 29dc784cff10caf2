// broker/app/watch/rule_watch.hpp
//
// RuleWatch finds the rules that turn nearly all their messages into dead letters, as after a
// firmware update that renames a field. It logs when that begins and ends.
//
// Used on shard 0. Owned by NodeStatus. Bounded by the rules.
#pragma once

#include <map>

#include "broker/services/streams/rule_totals.hpp"
#include "storage/base/clock.hpp"

namespace naru::broker {

class RuleWatch {
 public:
  // Call every few seconds, with the counts of all shards.
  void update(const std::vector<RuleTotals>& rules, Instant now);
  std::vector<std::string> problems() const;

 private:
  struct Watched {
    RuleCounts base;        // At the last verdict.
    RuleCounts last;        // At the last update.
    Instant rejected_at{};  // When `dead_letters` last rose.
    bool is_rejecting = false;
  };

  std::map<Bytes, Watched> rules_;
};

}  // namespace naru::broker
