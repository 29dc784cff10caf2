// broker/config/rule_trial.hpp
//
// What a rule makes of a message, without storing it.
//
// Sans-IO; pure. Lives on any thread.
#pragma once

#include <string>
#include <vector>

#include <nlohmann/json_fwd.hpp>

#include "broker/config/rule_config.hpp"
#include "broker/fleet/device/geo_position.hpp"
#include "broker/rules/rule_findings.hpp"
#include "storage/base/result.hpp"
#include "storage/tables/message.hpp"

namespace naru::broker {

struct RuleVerdict {
  std::string rule;
  std::string filter;     // The first that matches; empty: none does, and nothing else is said.
  bool is_taken = false;  // False if the rule leaves the message out.
  std::string stream;     // Where the message goes: the rule's, or the dead letters.
  std::string key;        // Empty for a dead letter.
  std::vector<std::string> other_keys;  // With each_key. The rest describes the first key.
  std::string note;  // Why it is a dead letter: a StreamNote's name; empty: it is none.
  std::string note_text;
  std::vector<std::string> records;  // What readers of the stream will see, or a state's samples.
  std::string skipped;               // Why the message has no effect; empty if it has one.
  RuleFindings findings;
  std::string state;  // JSON: the reported state of a new device. Empty without 'to $state'.
  std::optional<GeoPosition> position;
};

// `table` is the rule's lookup table, or null.
Result<RuleVerdict> try_rule(const RuleConfig& rule, const LookupTable* table,
                             const storage::MessageView& message);
nlohmann::ordered_json verdict_json(const RuleVerdict& verdict);

}  // namespace naru::broker
