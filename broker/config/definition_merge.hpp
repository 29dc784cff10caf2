// broker/config/definition_merge.hpp
//
// Adds the definitions that were made through the API to the configuration of the file.
//
// No IO. Any thread. The cost does not depend on the number of defined zones.
#pragma once

#include "broker/config/definition_set.hpp"

namespace naru::broker {

// Never fails, so that a node starts with whatever is stored. A definition that cannot be loaded is
// added to `conflicts`, and a substitute prevents a loss:
//
//   rule          turns the messages of its filters into dead letters
//   stream        keeps all its records, as does a stream that a rule needs and nothing defines
//   sink          has its `refusal`, and keeps its position
//   alert, trip   has its `problem`, and its open alerts or trips stay open
//   mapping       is left out, so its commands stay queued
//
// The zones of the result are only those of the file; DefinitionSet::zones() has all.
Config with_definitions(Config config, const DefinitionSet& definitions,
                        DefinitionConflicts& conflicts);

}  // namespace naru::broker
