// broker/config/definition_doubts.hpp
//
// Finds what is valid in a rule, alert or trip, but will hardly do what its author means. The check
// of a file and the API report the same doubts. Neither refuses the definition.
//
// No IO. Pure functions.
#pragma once

#include "broker/config/config_file.hpp"

namespace naru::broker {

// Each text begins with the option's key. `has_state` says that some message can reach the state.
std::vector<std::string> doubts_about(const RuleConfig& rule);
std::vector<std::string> doubts_about(const AlertConfig& alert, bool has_state);
std::vector<std::string> doubts_about(const TripConfig& trip, bool has_state);
// The doubts that need rule.schema, which a file's rule gets after notices_of_definitions().
std::vector<std::string> doubts_about_schema(const RuleConfig& rule);

std::vector<Problem> notices_of_definitions(const Config& config);

}  // namespace naru::broker
