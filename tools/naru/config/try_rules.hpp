// tools/naru/config/try_rules.hpp
//
// Tries all rules of a configuration on a message. It reads their lookup tables from the disk.
#pragma once

#include "broker/config/config.hpp"
#include "broker/config/rule_trial.hpp"

namespace naru::tools {

using broker::RuleVerdict;

// Returns a verdict for each rule, in the order of the configuration.
Result<std::vector<RuleVerdict>> try_rules(const broker::Config& config,
                                           const storage::MessageView& message);

}  // namespace naru::tools
