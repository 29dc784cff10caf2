// broker/config/definition_set.cpp
#include "broker/config/definition_set.hpp"

#include "broker/config/definitions.hpp"

namespace naru::broker {

bool DefinitionSet::define(BytesView kind, const Bytes& name, BytesView json) {
  const auto set = [&](auto& sections, const auto& parse) {
    if (json.empty()) return sections.erase(name);
    sections.put(name, {parse(name, json), Bytes{json}});
  };
  if (kind == storage::stream_kind) {
    set(streams_, parse_stream_definition);
  } else if (kind == storage::rule_kind) {
    set(rules_, parse_rule_definition);
    failed_rules_.erase(name);
    if (!json.empty() && !rules_.find(name)->section) failed_rules_.put(name, Bytes{json});
  } else if (kind == storage::sink_definition_kind) {
    set(sinks_, [](const Bytes&, BytesView options) { return parse_defined_options(options); });
  } else if (kind == storage::alert_kind) {
    set(alerts_, parse_alert_definition);
  } else if (kind == storage::trip_kind) {
    set(trips_, parse_trip_definition);
  } else if (kind == storage::mapping_kind) {
    set(mappings_, parse_mapping_definition);
  } else if (kind == storage::zone_kind) {
    zones_.define(name, json);
  } else {
    return false;
  }
  return true;
}

bool DefinitionSet::retry_rules() {
  const SnapshotMap<Bytes, Bytes> failed = failed_rules_;
  for (const auto& [name, json] : failed) define(storage::rule_kind, name, json);
  return failed_rules_.size() != failed.size();
}

DefinitionConflict make_conflict(BytesView kind, const Bytes& name, Error error,
                                 DefinitionConflict::Kind severity) {
  const Bytes title = Bytes{kind.substr(1)} + " " + name;
  if (!error.text.starts_with(title)) error.text.insert(0, title + ": ");
  return {storage::definition_key(kind, name), severity, std::move(error)};
}

DefinitionConflict conflict_with_file(BytesView kind, const Bytes& name) {
  return make_conflict(kind, name, {Errc::busy, "the configuration file defines it"},
                       DefinitionConflict::Kind::notice);
}

}  // namespace naru::broker
