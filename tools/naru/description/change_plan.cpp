// tools/naru/description/change_plan.cpp
#include "tools/naru/description/change_plan.hpp"

#include "broker/config/definitions.hpp"
#include "broker/rules/zone/packed_zone.hpp"
#include "broker/text/json/exact_json.hpp"
#include "tools/naru/manage/option_edit.hpp"

namespace naru::tools {
namespace {

// The broker stores a large zone in a packed form, and returns other GeoJSON than it was given.
bool is_packed_form(const Json& stored, Json wanted) {
  const auto shapes =
      broker::read_geojson(wanted["geojson"].is_string() ? wanted["geojson"].get<Bytes>()
                                                         : json_text(wanted["geojson"]));
  if (!shapes) return false;
  const Result<Bytes> unpacked = broker::unpack_zone(broker::pack_zone(*shapes));
  if (!unpacked) return false;
  wanted["geojson"] = read_json(*unpacked).value_or(Json{});
  return broker::is_same_json(stored, wanted);
}

bool is_same_definition(const DefinitionId& id, const Json& stored, const Json& wanted) {
  if (broker::is_same_json(stored, wanted)) return true;
  if (id.is(storage::zone_kind)) return is_packed_form(stored, wanted);
  if (!id.is(storage::stream_kind)) return false;
  // A stored stream can name the default retention, which the file omits.
  const auto before = broker::parse_stream_definition(id.name, json_text(stored));
  const auto after = broker::parse_stream_definition(id.name, json_text(wanted));
  return before && after && *before == *after;
}

// The broker keeps a longer retention unless the request names the new one.
void name_default_retention(PlannedChange& change, const BrokerDefinitions& broker) {
  if (!change.id.is(storage::stream_kind) || change.after.contains("retention")) return;
  if (change.before.contains("retention") || broker.others.contains(change.id)) {
    change.after["retention"] =
        find_option(broker::stream_options(), "retention")->spec.default_text;
  }
}

// An ACL entry that denies is created before those that grant, and deleted after them. Otherwise a
// client could have a permission in between that neither the old nor the new ACL gives it.
void sort_for_creation(ChangePlan& plan) {
  std::ranges::stable_sort(plan, {}, [](const PlannedChange& change) {
    const Json& options = change.after.is_null() ? change.before : change.after;
    return std::pair{change.id.kind, member_cell(options, "access") != "deny"};
  });
}

std::string option_line(char sign, const std::string& key, const Json& value) {
  constexpr std::size_t shown_bytes_max = 400;
  std::string text = key == "password_hash" ? "***" : json_text(value);
  if (text.size() > shown_bytes_max) text = "(" + std::to_string(text.size()) + " bytes)";
  return sign + (" " + key) + ": " + text;
}

}  // namespace

const char* name_of(ApplyAction action) {
  constexpr std::array names{"created", "configured", "unchanged", "pruned"};
  return names.at(static_cast<std::size_t>(action));
}

ChangePlan plan_writes(const Description& wanted, const BrokerDefinitions& broker) {
  ChangePlan plan;
  for (const auto& [id, definition] : wanted.definitions) {
    PlannedChange change{.id = id,
                         .action = ApplyAction::created,
                         .after = stored_options_in(definition.options).options,
                         .file = definition.file,
                         .version = 0};
    const auto stored = broker.defined.definitions.find(id);
    if (stored != broker.defined.definitions.end()) {
      change.before = stored->second.options;
      change.version = stored->second.version;
      change.action = is_same_definition(id, change.before, change.after) ? ApplyAction::unchanged
                                                                          : ApplyAction::configured;
    }
    name_default_retention(change, broker);
    plan.push_back(std::move(change));
  }
  sort_for_creation(plan);
  return plan;
}

ChangePlan plan_deletions(const Description& wanted, const BrokerDefinitions& broker) {
  ChangePlan plan;
  for (const auto& [id, stored] : broker.defined.definitions) {
    if (wanted.kinds.contains(id.kind) && !wanted.definitions.contains(id))
      plan.push_back({.id = id, .action = ApplyAction::pruned, .before = stored.options});
  }
  sort_for_creation(plan);
  std::ranges::reverse(plan);
  return plan;
}

std::vector<std::string> describe_difference(const PlannedChange& change) {
  std::vector<std::string> lines;
  const auto add_lines = [&lines](char sign, const Json& options, const Json& other) {
    for (const auto& [key, value] : options.items()) {
      if (!other.contains(key) || !broker::is_same_json(value, other.at(key)))
        lines.push_back(option_line(sign, key, value));
    }
  };
  add_lines('-', change.before, change.after);
  add_lines('+', change.after, change.before);
  return lines;
}

}  // namespace naru::tools
