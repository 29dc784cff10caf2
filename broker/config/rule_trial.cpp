// broker/config/rule_trial.cpp
#include "broker/config/rule_trial.hpp"

#include <algorithm>

#include <nlohmann/json.hpp>

#include "broker/mqtt/topics.hpp"
#include "broker/rules/expansion.hpp"
#include "broker/rules/rule.hpp"

namespace naru::broker {

namespace {

// The payloads of what readers of the stream will see.
std::vector<std::string> records_of(const Rule::Outcome& outcome, storage::MessageView message) {
  if (outcome.payload) message.payload = *outcome.payload;
  const storage::StreamRow row{outcome.key, 1, static_cast<std::uint8_t>(outcome.note),
                               outcome.note_text,
                               storage::Message::encoded_of(storage::Message::make(message))};
  std::vector<std::string> payloads;
  for (const storage::StreamRow& part : expand(row)) {
    payloads.emplace_back(storage::Message::decode(*part.message)->view().payload);
  }
  return payloads;
}

void judge(const Rule& rule, const LookupTable* table, const storage::MessageView& message,
           RuleVerdict& verdict) {
  Rule::Outcome outcome = rule.judge(message, table);
  verdict.is_taken = outcome.is_taken;
  if (!outcome.is_taken) return;
  const bool dead = is_dead(outcome.note);
  verdict.stream = dead ? std::string{dead_letter_stream} : rule.stream;
  if (dead) {
    verdict.note = name(outcome.note);
    verdict.note_text = parse_note_text(outcome.note_text).text;
    return;
  }
  verdict.records = records_of(outcome, message);
  verdict.key = std::move(outcome.key);
}

}  // namespace

Result<RuleVerdict> try_rule(const RuleConfig& rule, const LookupTable* table,
                             const storage::MessageView& message) {
  const auto made = make_rule(text_of(rule, table));
  if (!made) return made.error();
  RuleVerdict verdict;
  verdict.rule = rule.name;
  const auto found = std::ranges::find_if(rule.from, [&](const std::string& filter) {
    return mqtt::filter_matches(filter, message.topic);
  });
  if (found == rule.from.end()) return verdict;
  verdict.filter = *found;
  judge(*made, table, message, verdict);
  return verdict;
}

nlohmann::ordered_json verdict_json(const RuleVerdict& verdict) {
  using Json = nlohmann::ordered_json;
  const auto or_null = [](const std::string& text) { return text.empty() ? Json{} : Json(text); };
  return {{"rule", verdict.rule},
          {"matched", !verdict.filter.empty()},
          {"filter", or_null(verdict.filter)},
          {"taken", verdict.is_taken && verdict.note.empty()},
          {"stream", or_null(verdict.stream)},
          {"key", or_null(verdict.key)},
          {"dead_letter", or_null(verdict.note)},
          {"reason", or_null(verdict.note_text)},
          {"records", verdict.records}};
}

}  // namespace naru::broker
