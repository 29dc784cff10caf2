// tools/naru/config/rule_trial.cpp
#include "tools/naru/config/rule_trial.hpp"

#include <algorithm>

#include "broker/app/pipeline/rule_book.hpp"
#include "broker/mqtt/topics.hpp"
#include "broker/rules/expansion.hpp"
#include "broker/rules/rule.hpp"

namespace naru::tools {

namespace {

// The payloads of what readers of the stream will see.
std::vector<std::string> records_of(const broker::Rule::Outcome& outcome,
                                    storage::MessageView message) {
  if (outcome.payload) message.payload = *outcome.payload;
  const storage::StreamRow row{outcome.key, 1, static_cast<std::uint8_t>(outcome.note),
                               outcome.note_text,
                               storage::Message::encoded_of(storage::Message::make(message))};
  std::vector<std::string> payloads;
  for (const storage::StreamRow& part : broker::expand(row)) {
    payloads.emplace_back(storage::Message::decode(*part.message)->view().payload);
  }
  return payloads;
}

void judge(const broker::Rule& rule, const broker::LookupTable* table,
           const storage::MessageView& message, RuleVerdict& verdict) {
  broker::Rule::Outcome outcome = rule.judge(message, table);
  verdict.is_taken = outcome.is_taken;
  if (!outcome.is_taken) return;
  const bool dead = broker::is_dead(outcome.note);
  verdict.stream = dead ? std::string{broker::dead_letter_stream} : rule.stream;
  if (dead) {
    verdict.note = name(outcome.note);
    verdict.note_text = broker::parse_note_text(outcome.note_text).text;
    return;
  }
  verdict.records = records_of(outcome, message);
  verdict.key = std::move(outcome.key);
}

}  // namespace

Result<std::vector<RuleVerdict>> try_rules(const broker::Config& config,
                                           const storage::MessageView& message) {
  std::vector<RuleVerdict> verdicts;
  for (const broker::RuleConfig& rule : config.rules) {
    broker::LookupTableRef table;
    if (!rule.lookup.empty()) {
      const auto read = broker::read_table(rule);
      if (!read) return Error{read.error().code, "rule " + rule.name + ": " + read.error().text};
      table = *read;
    }
    const auto made = broker::make_rule(broker::text_of(rule, table.get()));
    if (!made) return made.error();
    RuleVerdict& verdict = verdicts.emplace_back();
    verdict.rule = rule.name;
    const auto found = std::find_if(
        rule.from.begin(), rule.from.end(),
        [&](const std::string& filter) { return mqtt::filter_matches(filter, message.topic); });
    if (found == rule.from.end()) continue;
    verdict.filter = *found;
    judge(*made, table.get(), message, verdict);
  }
  return verdicts;
}

}  // namespace naru::tools
