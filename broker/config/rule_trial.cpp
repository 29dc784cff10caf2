// broker/config/rule_trial.cpp
#include "broker/config/rule_trial.hpp"

#include <algorithm>

#include <nlohmann/json.hpp>

#include "broker/fleet/device/report.hpp"
#include "broker/mqtt/topics.hpp"
#include "broker/rules/expansion.hpp"
#include "broker/rules/rule.hpp"
#include "broker/text/json/exact_json.hpp"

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

// Merges the report as the lane of a device without a state would.
Result<void> try_report(const Rule::Outcome& outcome, const storage::MessageView& message,
                        RuleVerdict& verdict) {
  const BytesView payload = outcome.payload ? BytesView{*outcome.payload} : message.payload;
  const Result<Report> report = Report::parse(payload, outcome.head);
  if (!report) return report.error();
  DeviceState state;
  for (const Report::Sample& each : report->samples) {
    const WallMillis at = each.measured_at() != 0 ? each.measured_at() : message.stamp.received_at;
    state.merge(each.update, at, StateSection::Order::wins_ties);
    if (state.is_too_large()) return Error{Errc::no_space, "the state would exceed 32 KiB"};
  }
  if (outcome.head.kind == ReportHead::Kind::batch) {
    for (const BatchSample& each : decode_batch(payload)) verdict.records.emplace_back(each.json);
  } else {
    verdict.records.emplace_back(payload);
  }
  if (!report->has_values()) verdict.skipped = "the report has no values";
  if (verdict.findings.odd_field.empty()) verdict.findings.odd_field = report->fault;
  verdict.state = values_json(state.reported.leaves());
  verdict.position = state.position(FixFilter::any_later_time);
  return {};
}

std::string describe_omission(const Rule& rule, Rule::Omission omission) {
  using enum Rule::Omission;
  switch (omission) {
    case filtered: return "'where' does not hold";
    case empty_payload: return "the payload is empty";
    case not_object: return "the payload is not a JSON object; set payload, compression or select";
    case no_element: return "no element of '" + rule.split + "' makes a record";
    case none: break;
  }
  return {};
}

void describe_outcome(const Rule& rule, Rule::Outcome outcome, const storage::MessageView& message,
                      RuleVerdict& verdict) {
  verdict.is_taken = outcome.is_taken;
  verdict.findings = outcome.findings;
  if (!outcome.is_taken) {
    verdict.skipped = describe_omission(rule, outcome.omission);
    return;
  }
  const auto reject = [&](StreamNote note, BytesView text) {
    verdict.stream = dead_letter_stream;
    verdict.note = name(note);
    verdict.note_text = text;
  };
  if (is_dead(outcome.note)) return reject(outcome.note, parse_note_text(outcome.note_text).text);
  if (rule.stream != state_stream) {
    verdict.records = records_of(outcome, message);
  } else if (const Result<void> merged = try_report(outcome, message, verdict); !merged) {
    const BytesView payload = outcome.payload ? BytesView{*outcome.payload} : message.payload;
    return reject(note_of_unmerged(payload, outcome.head), merged.error().text);
  }
  verdict.stream = rule.stream;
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
  Rule::Outcome outcome = made->judge(message, table);
  for (const Rule::Outcome& each : outcome.others) {
    if (!is_dead(each.note)) verdict.other_keys.push_back(each.key);
    if (is_dead(each.note) && outcome.findings.odd_field.empty())
      outcome.findings.odd_field = "some elements become a dead letter: " + each.note_text;
  }
  describe_outcome(*made, std::move(outcome), message, verdict);
  return verdict;
}

nlohmann::ordered_json verdict_json(const RuleVerdict& verdict) {
  using Json = nlohmann::ordered_json;
  const auto or_null = [](const std::string& text) { return text.empty() ? Json{} : Json(text); };
  Json position;
  if (const auto& fix = verdict.position)
    position = {{"lat", fix->lat()}, {"lon", fix->lon()}, {"at", fix->at}};
  return {{"rule", verdict.rule},
          {"matched", !verdict.filter.empty()},
          {"filter", or_null(verdict.filter)},
          {"taken", verdict.is_taken && verdict.note.empty()},
          {"stream", or_null(verdict.stream)},
          {"key", or_null(verdict.key)},
          {"other_keys", verdict.other_keys},
          {"dead_letter", or_null(verdict.note)},
          {"reason", or_null(verdict.note_text)},
          {"records", verdict.records},
          {"skipped", or_null(verdict.skipped)},
          {"lookup_miss", or_null(verdict.findings.lookup_miss)},
          {"odd_field", or_null(verdict.findings.odd_field)},
          {"unknown_fields", verdict.findings.unknown_fields},
          {"state", parse_exact_json(verdict.state, scan_depth_max).value_or(Json{})},
          {"position", position}};
}

}  // namespace naru::broker
