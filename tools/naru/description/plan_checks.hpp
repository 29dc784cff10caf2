// tools/naru/description/plan_checks.hpp
//
// Finds the changes of a plan that the broker would refuse, before any change is made.
//
// The broker checks each write against its present definitions and its configuration. What depends
// on another change of the same plan is checked here.
//
// Edge: calls the broker. Lives on the one thread of naru.
#pragma once

#include "tools/naru/cli/control_client.hpp"
#include "tools/naru/description/change_plan.hpp"

namespace naru::tools {

// Returns a sentence for each fault. Fails if the broker cannot answer.
Result<std::vector<std::string>> find_plan_faults(ControlClient& broker, const ChangePlan& plan,
                                                  const BrokerDefinitions& present);

// Returns true if the configuration file also has a stream of this name. Pruning leaves such a
// stream alone, because it stays in force and keeps its records.
Result<bool> is_stream_of_file(ControlClient& broker, const DefinitionId& id);

}  // namespace naru::tools
