// broker/rules/record_zones.cpp
#include "broker/rules/record_zones.hpp"

#include "broker/rules/takes_topic.hpp"
#include "broker/text/json/device_json.hpp"
#include "broker/text/unknown_time.hpp"

namespace naru::broker {
namespace {

// NOLINTNEXTLINE(misc-no-recursion): expression_nodes_max bounds the depth.
bool reads_missing_field(const Expression::Node& node, std::span<const JsonSpan> found) {
  bool is_missing =
      node.op == Expression::Op::field && found[node.place].kind == JsonSpan::Kind::missing;
  for (const Expression::Node& each : node.operands)
    is_missing = is_missing || reads_missing_field(each, found);
  return is_missing;
}

// Returns nothing if the record does not show whether the message met the rule's `where`.
std::optional<bool> record_meets_where(const Rule& rule, const LookupTable* table,
                                       const storage::MessageView& message, bool may_lack_fields) {
  if (!rule.where) return true;
  std::vector<JsonSpan> found(rule.fields.paths().size());
  Result<Bytes> repaired;
  if (!scan_device_json(message.payload, rule.fields.paths(), found, repaired)) return std::nullopt;
  if (may_lack_fields && reads_missing_field(rule.where->root(), found)) return std::nullopt;
  Texts texts;
  Scope scope{message, found, texts, table};
  scope.zone = &rule.input.zone;
  const bool is_repaired = repaired && !repaired->empty();
  if (table != nullptr)
    rule.join.find_row(scope, is_repaired ? BytesView{*repaired} : message.payload);
  const bool is_met = rule.where->holds(scope, "where");
  return scope.fault ? std::nullopt : std::optional{is_met};
}

// Returns a zone that converts a time only if all of `zones` agree on it.
RecordZones::Zone common_zone(std::vector<RecordZones::Zone> zones) {
  if (std::ranges::all_of(zones, std::logical_not{})) return nullptr;
  if (zones.size() == 1) return zones.front();
  return std::make_shared<const TimeZone>([zones = std::move(zones)](std::int64_t local,
                                                                     std::int64_t near) {
    const auto convert = [&](const auto& zone) { return zone ? (*zone)(local, near) : local; };
    const std::int64_t time = convert(zones.front());
    return std::ranges::count(zones, time, convert) == std::ssize(zones) ? time : unknown_utc_time;
  });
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
  if (state_rules_.empty() && std::ranges::all_of(writers_, is_utc)) writers_.clear();
}

RecordZones::Zone RecordZones::zone_of(const Rule& rule) const {
  return rule.input.zone ? Zone{rules_, &rule.input.zone} : nullptr;
}

// If no `where` can hold, all rules of the topic remain, because `select` can also change a field.
RecordZones::Zone RecordZones::choose(std::span<const Candidate> candidates,
                                      const storage::MessageView& message) const {
  const bool may_lack_fields = std::ranges::any_of(writers_, [&](const Candidate& each) {
    const Rule& writer = *each.rule;
    return (!writer.select.empty() || writer.elements) && takes_topic(writer, message.topic);
  });
  std::vector<Zone> possible, unmet;
  for (const auto& [rule, table] : candidates) {
    if (!takes_topic(*rule, message.topic)) continue;
    Zone zone = zone_of(*rule);
    const auto is_met = record_meets_where(*rule, table.get(), message, may_lack_fields);
    if (zone && is_met.value_or(false)) return zone;
    (is_met.value_or(true) ? possible : unmet).push_back(std::move(zone));
  }
  return common_zone(std::move(possible.empty() ? unmet : possible));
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
