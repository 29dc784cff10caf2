// broker/rules/record_zones.cpp
#include "broker/rules/record_zones.hpp"

#include "broker/rules/takes_topic.hpp"
#include "broker/text/json/device_json.hpp"

namespace naru::broker {
namespace {

// Returns false if the rule has no `where`.
bool record_meets_where(const Rule& rule, const LookupTable* table,
                        const storage::MessageView& message) {
  if (!rule.where) return false;
  std::vector<JsonSpan> found(rule.fields.paths().size());
  Result<Bytes> repaired;
  if (!scan_device_json(message.payload, rule.fields.paths(), found, repaired)) return false;
  Texts texts;
  Scope scope{message, found, texts, table};
  scope.zone = &rule.input.zone;
  const bool is_repaired = repaired && !repaired->empty();
  if (table != nullptr)
    rule.join.find_row(scope, is_repaired ? BytesView{*repaired} : message.payload);
  return rule.where->holds(scope, "where") && !scope.fault;
}

}  // namespace

RecordZones::RecordZones(const RuleSnapshot& rules, BytesView stream) : rules_(rules.rules) {
  for (std::size_t place = 0; rules_ && place < rules_->size(); ++place) {
    const Rule& rule = (*rules_)[place];
    const Candidate each{&rule, place < rules.tables.size() ? rules.tables[place] : nullptr};
    const bool has_time = (rule.elements ? rule.elements->report : rule.report).has_time();
    if (rule.stream == state_stream && (has_time || rule.input.zone)) state_rules_.push_back(each);
    if (rule.stream == stream && !rule.name.empty()) writers_.push_back(each);
  }
  const auto is_utc = [](const Candidate& each) { return !each.rule->input.zone; };
  if (std::ranges::all_of(state_rules_, is_utc)) state_rules_.clear();
  if (std::ranges::all_of(writers_, is_utc)) writers_.clear();
}

RecordZones::Zone RecordZones::zone_of(const Rule& rule) const {
  return rule.input.zone ? Zone{rules_, &rule.input.zone} : nullptr;
}

// A `where` that fails does not exclude its rule, because `select` may have removed its fields.
RecordZones::Zone RecordZones::choose(std::span<const Candidate> candidates,
                                      const storage::MessageView& message) const {
  Zone by_topic;
  bool is_utc = false;
  for (const auto& [rule, table] : candidates) {
    if (!takes_topic(*rule, message.topic)) continue;
    Zone zone = zone_of(*rule);
    const bool is_met = record_meets_where(*rule, table.get(), message);
    if (zone && (is_met || !rule->where)) return zone;
    is_utc = is_utc || is_met;
    if (!by_topic) by_topic = std::move(zone);
  }
  return is_utc ? nullptr : by_topic;
}

RecordZones::Zone RecordZones::find_for_state(const storage::MessageView& message) const {
  return choose(state_rules_, message);
}

RecordZones::Zone RecordZones::find(const storage::StreamRow& row) const {
  if (state_rules_.empty() && writers_.empty()) return nullptr;
  storage::MessageView message;
  if (!row.message || !storage::decode_message(*row.message, message)) return nullptr;
  if (Zone zone = find_for_state(message)) return zone;
  // Not every record names its rule.
  for (const Candidate& each : writers_) {
    if (writers_.size() == 1 || each.rule->name == parse_note_text(row.note_text).rule)
      return zone_of(*each.rule);
  }
  return choose(writers_, message);
}

}  // namespace naru::broker
