// tools/naru/description/change_plan.hpp
//
// Compares a description with a broker's definitions, and orders the changes that make them equal.
//
// No IO. Values. Any thread.
#pragma once

#include "tools/naru/description/description.hpp"

namespace naru::tools {

struct BrokerDefinitions {
  Description defined;  // Through the API.
  // In force without such a definition: of the configuration file, built in, or a stream that has
  // only its records left.
  std::set<DefinitionId> others;
};

enum class ApplyAction : std::uint8_t { created, configured, unchanged, pruned };
const char* name_of(ApplyAction action);

struct PlannedChange {
  DefinitionId id;
  ApplyAction action = ApplyAction::unchanged;
  Json before{}, after{};  // The options. Null if the definition is created, or pruned.
  std::string file{};      // Empty if it is pruned.
  std::optional<std::uint64_t> version{};  // For `if_version`. Not set if it is unknown.
};
using ChangePlan = std::vector<PlannedChange>;

// Returns a change for each definition of `wanted`. A definition follows those that it refers to.
ChangePlan plan_writes(const Description& wanted, const BrokerDefinitions& broker);

// Returns the deletions of what only the broker has, of the kinds that `wanted` describes. A
// definition precedes those that it refers to.
ChangePlan plan_deletions(const Description& wanted, const BrokerDefinitions& broker);

// Returns a line with "-" for each option that the change removes, and one with "+" for each that
// it adds. Hashes and long values are abbreviated.
std::vector<std::string> describe_difference(const PlannedChange& change);

}  // namespace naru::tools
