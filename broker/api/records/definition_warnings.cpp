// broker/api/records/definition_warnings.cpp
#include "broker/api/records/definition_warnings.hpp"

#include <algorithm>

#include <nlohmann/json.hpp>

#include "broker/api/devices/unknown_names.hpp"
#include "broker/calls/ask.hpp"
#include "broker/config/alert_catalog.hpp"
#include "broker/config/definition_doubts.hpp"
#include "broker/config/definitions.hpp"
#include "broker/session/publish/publisher.hpp"
#include "broker/shard/shard_core.hpp"

namespace naru::broker {
namespace {

using Warnings = std::vector<Bytes>;

bool has_state_source(ShardCore& core) {
  return core.settings().fleet.aws_iot ||
         std::ranges::any_of(core.publisher().rules().rules(), [](const Rule& rule) {
           return !rule.name.empty() && rule.stream == state_stream;
         });
}

Question<RuleSchema> schema_question(const Bytes& rule_name) {
  return [rule_name](ShardCore& core) {
    RuleSchema schema;
    for (const Rule& rule : core.publisher().rules().rules()) {
      if (rule.name == rule_name) schema.compiled = rule.input.schema;
    }
    return schema;
  };
}

Warnings rule_warnings(const Bytes& name, BytesView json, const RuleSchema& schema) {
  Json options = parse_json(json).value_or(Json{});
  for (const char* const key : {"payload", "proto", "proto_descriptor_set", "proto_message"})
    options.erase(key);  // Compiling a schema would hold up this thread.
  auto rule = parse_rule_definition(name, dump(options));
  if (!rule) return {};
  rule->schema = schema;
  Warnings warnings = doubts_about_schema(*rule);
  std::ranges::move(doubts_about(*rule), std::back_inserter(warnings));
  return warnings;
}

Warnings zone_warnings(const Control& control, const Bytes& name) {
  const auto catalog = control.alerts();
  const Zone* const zone = catalog ? catalog->zone_set->all().find(name) : nullptr;
  return zone != nullptr && !zone->notice().empty() ? Warnings{zone->notice()} : Warnings{};
}

Warnings acl_warnings(const Control& control, const Bytes& name, BytesView json) {
  const auto entry = parse_acl_definition(name, json);
  if (!entry) return {};
  const auto has = [&](BytesView part) { return entry->topic.find(part) != Bytes::npos; };
  Warnings warnings;
  if (has("*"))
    warnings.emplace_back(
        "topic: * is not a wildcard; MQTT has + for one level, and # for the rest");
  if (entry->topic.starts_with("$share/"))
    warnings.emplace_back("topic: no message has such a topic; omit $share and the group");
  if (!entry->user.empty() && (has("%u") || has("%c")))
    warnings.emplace_back(
        "topic: %u and %c are not expanded in an entry with a user; write the name");
  if (entry->access != "deny") return warnings;
  if (entry->user.empty()) {
    warnings.emplace_back(
        "a deny without a user does not override what a user's own entries or the ACL file's topic "
        "lines grant; add a deny for each such user");
  } else if (!control.has_user(entry->user)) {
    warnings.push_back(
        "user: no user '" + entry->user +
        "' has a password; check its spelling and case, unless it authenticates in another way");
  }
  return warnings;
}

// An alert or a trip.
struct Watcher {
  Warnings doubts;
  std::vector<std::pair<Bytes, Bytes>> conditions;  // Each with its option's key.
};

Watcher read_watcher(BytesView kind, const Bytes& name, BytesView json, bool has_state) {
  if (kind == storage::trip_kind) {
    const auto trip = parse_trip_definition(name, json);
    if (!trip) return {};
    return {doubts_about(*trip, has_state), {{"begin", trip->begin}, {"end", trip->end}}};
  }
  const auto alert = parse_alert_definition(name, json);
  if (!alert) return {};
  return {doubts_about(*alert, has_state), {{"when", alert->when}, {"clear", alert->clear}}};
}

}  // namespace

// NOLINTNEXTLINE(performance-unnecessary-value-param): a coroutine keeps its arguments.
awaitable<Warnings> warn_of_definition(Control* control, Bytes kind, Bytes name, Bytes json) {
  if (json.empty()) co_return Warnings{};
  if (kind == storage::rule_kind) {
    const RuleSchema schema = co_await ask<RuleSchema>(control, 0, schema_question(name));
    co_return rule_warnings(name, json, schema);
  }
  if (kind == storage::acl_kind) co_return acl_warnings(*control, name, json);
  if (kind == storage::zone_kind) co_return zone_warnings(*control, name);
  if (kind != storage::alert_kind && kind != storage::trip_kind) co_return Warnings{};
  Question<bool> question = has_state_source;
  const bool has_state = co_await ask<bool>(control, 0, std::move(question));
  Watcher watcher = read_watcher(kind, name, json, has_state);
  for (const auto& condition : watcher.conditions) {
    const Warnings unknown =
        co_await warn_of_unknown_names(control, condition.first, condition.second, "*");
    for (const auto& warning : unknown) {
      // Both checks report a doubtful order of versions.
      if (!std::ranges::contains(watcher.doubts, warning)) watcher.doubts.push_back(warning);
    }
  }
  co_return std::move(watcher.doubts);
}

}  // namespace naru::broker
