// broker/rules/rule_snapshot.hpp
//
// RuleSnapshot is the rules in force at one moment, with their tables and switches. A route names a
// rule by its place, so a rule keeps its place, and one that was removed leaves a rule without a
// name.
//
// No IO. A value; any thread may read it.
#pragma once

#include <memory>

#include "broker/rules/lookup_table.hpp"
#include "broker/rules/rule.hpp"

namespace naru::broker {

struct RuleSnapshot {
  std::uint64_t version = 0;  // Rises with each change.
  std::shared_ptr<const RuleSet> rules;
  std::vector<LookupTableRef> tables;  // By place; null where a rule has none.
  std::vector<bool> disabled;          // By place.
  // Set while a starting node may lack rules that were defined through the API. Publishes wait.
  bool is_incomplete = false;
};

}  // namespace naru::broker
