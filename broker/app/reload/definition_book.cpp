// broker/app/reload/definition_book.cpp
#include "broker/app/reload/definition_book.hpp"

#include <algorithm>

#include "broker/config/alert_definitions.hpp"
#include "broker/config/alert_streams.hpp"
#include "broker/config/definition_merge.hpp"
#include "broker/config/record_kinds.hpp"
#include "broker/services/tokens/api_token.hpp"
#include "storage/base/log.hpp"

namespace naru::broker {
namespace {

DefinitionBook::Merged merge_definitions(DefinitionSet definitions, const Config& file) {
  DefinitionConflicts conflicts;
  Config config = with_definitions(file, definitions, conflicts);
  return {std::move(definitions), std::move(config), std::move(conflicts)};
}

Result<void> check_defined_zone(const ZoneCatalog& zones, const Bytes& name) {
  if (zones.is_in_file(name)) return conflict_with_file(storage::zone_kind, name).error;
  const Bytes* const fault = zones.faults().find(name);
  const Result<void> checked =
      fault != nullptr ? Error{Errc::invalid, *fault} : zones.check_limits();
  if (checked) return {};
  return make_conflict(storage::zone_kind, name, checked.error()).error;
}

// Adds the effect and the remedy to the cause of a problem.
Bytes explain_problem(const DefinitionConflict& conflict) {
  const Bytes& cause = conflict.error.text;
  if (conflict.error.code == Errc::busy) return cause;  // It names its remedy.
  const BytesView kind = storage::split_definition_key(conflict.key).first;
  if (kind == storage::rule_kind) {
    return cause +
           "; its messages become dead letters on this node. Set the rule again, or fix the cause "
           "and run `naru config reload`; then run `naru stream redrive`";
  }
  if (kind == storage::stream_kind)
    return cause + "; this node keeps all its records. Set the stream again";
  return cause + "; it does not work on this node. Fix the cause, or set or delete it";
}

}  // namespace

DefinitionBook::Merged DefinitionBook::merge_with(const Config& file) const {
  DefinitionSet definitions = merged_.definitions;
  definitions.use_file_zones(file.zones);
  definitions.retry_rules();
  return merge_definitions(std::move(definitions), file);
}

void DefinitionBook::use(Merged merged) {
  merged_ = std::move(merged);
  named_zones_ = zones_named_by_definitions(merged_.config);
}

DefinitionBook::Changes DefinitionBook::use_records(const storage::Definitions& records,
                                                    const Config& file) {
  Changes changes;
  changes.has_config = merged_.definitions.retry_rules();
  records.each_change_since(records_, [&](const Bytes& key, const Bytes* json) {
    const auto [kind, name] = storage::split_definition_key(key);
    if (kind == token_kind) {
      token_problems_.erase(key);
      if (json != nullptr && !decode_token_record(name, *json))
        token_problems_.put(
            key, "token " + name +
                     ": this node cannot read it, and refuses it. Revoke it, and create a new one");
    }
    if (merged_.definitions.define(kind, name, json != nullptr ? BytesView{*json} : BytesView{})) {
      changes.has_zones |= kind == storage::zone_kind;
      changes.has_config |= kind != storage::zone_kind || named_zones_.contains(name) ||
                            merged_.definitions.zones().is_in_file(name);
    }
    const RecordKind* const known = find_record_kind(kind);
    if (known == nullptr || known->copy != RecordKind::Copy::disk) return;
    json != nullptr ? stored_.put(key, *json) : stored_.erase(key);
  });
  records_ = records;
  if (!changes.has_config) return changes;
  use(merge_definitions(merged_.definitions, file));
  for (const DefinitionConflict& each : merged_.conflicts)
    log(Severity::warning, "definition_conflict", {{"text", each.error.text}});
  return changes;
}

Result<void> DefinitionBook::check(BytesView kind, const Bytes& name, BytesView json,
                                   const Config& file) const {
  DefinitionSet definitions = merged_.definitions;
  definitions.define(kind, name, json);
  if (kind == storage::zone_kind) {
    Result<void> checked =
        json.empty() ? Result<void>{} : check_defined_zone(definitions.zones(), name);
    if (!checked || !named_zones_.contains(name)) return checked;
  }
  // Only a conflict of the changed definition counts, or one that the change brings about.
  const Merged next = merge_definitions(std::move(definitions), file);
  const auto own = std::ranges::find(next.conflicts, storage::definition_key(kind, name),
                                     &DefinitionConflict::key);
  if (own != next.conflicts.end()) return own->error;
  if (auto kept = check_zones_kept(merged_.config, next.config); !kept) return kept;
  std::set<BytesView> known;
  for (const DefinitionConflict& each : merged_.conflicts) known.insert(each.error.text);
  for (const DefinitionConflict& each : next.conflicts) {
    if (known.contains(each.error.text)) continue;
    // A limit falls on the definition whose name sorts last, but the changed one is refused.
    const auto [other_kind, other] = storage::split_definition_key(each.key);
    const Bytes title = make_conflict(other_kind, Bytes{other}, {}).error.text;
    if (other_kind != kind || each.error.code != Errc::no_space ||
        !each.error.text.starts_with(title))
      return each.error;
    return make_conflict(kind, name, {Errc::no_space, each.error.text.substr(title.size())}).error;
  }
  return check_alert_sinks_kept(merged_.config, next.config);
}

void DefinitionBook::publish_problems(storage::Definitions of_access) {
  storage::Definitions problems = std::move(of_access);
  const auto add = [&problems](const DefinitionConflict& conflict) {
    if (conflict.kind == DefinitionConflict::Kind::problem && !problems.contains(conflict.key))
      problems.put(conflict.key, explain_problem(conflict));
  };
  std::ranges::for_each(merged_.conflicts, add);
  const ZoneCatalog& zones = merged_.definitions.zones();
  for (const auto& [name, fault] : zones.faults()) {
    if (!zones.is_in_file(name))
      add(make_conflict(storage::zone_kind, name, {Errc::invalid, fault}));
  }
  for (const auto& [key, text] : token_problems_) problems.put(key, text);
  const std::lock_guard lock{mutex_};
  problems_ = std::move(problems);
}

storage::Definitions DefinitionBook::problems() const {
  const std::lock_guard lock{mutex_};
  return problems_;
}

}  // namespace naru::broker
