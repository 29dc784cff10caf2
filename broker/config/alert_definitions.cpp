// broker/config/alert_definitions.cpp
#include "broker/config/alert_definitions.hpp"

#include <algorithm>

#include "broker/fleet/alert/alert_definition.hpp"
#include "broker/fleet/device/state_expression.hpp"

namespace naru::broker {
namespace {

template <class Section>
void add_defined_sections(std::vector<Section>& sections, BytesView kind,
                          const DefinitionSet::ByName<Section>& defined, const ZoneSet& zones,
                          std::size_t limit, DefinitionConflicts& conflicts) {
  std::set<Bytes> file_names;
  for (const Section& each : sections) file_names.insert(each.name);
  std::size_t loaded = sections.size();
  for (const auto& [name, parsed] : defined) {
    if (file_names.contains(name)) {
      conflicts.push_back(conflict_with_file(kind, name));
      continue;
    }
    Section& added = sections.emplace_back(parsed.section ? *parsed.section : Section{});
    added.name = name;
    added.is_defined = true;
    added.is_loaded = parsed.section && loaded < limit;
    if (added.is_loaded) ++loaded;
    Error error;
    if (!parsed.section) {
      error = parsed.section.error();
    } else if (!added.is_loaded) {
      error = {Errc::no_space,
               "there would be more than " + std::to_string(limit) + "; delete one first"};
    } else if (const std::optional<ConfigFault> fault = find_expression_fault(added, &zones)) {
      error.text = fault->text;
    } else {
      continue;
    }
    added.problem = conflicts.emplace_back(make_conflict(kind, name, std::move(error))).error.text;
  }
}

void add_named_zones(std::initializer_list<BytesView> expressions, std::set<Bytes>& zones) {
  for (const BytesView source : expressions) {
    FieldList fields;
    if (source.empty() || !parse_state_expression(source, fields)) continue;
    for (const Bytes& reference : fields.zones())
      zones.insert(reference.substr(0, reference.find('/')));
  }
}

template <class Section>
Result<void> check_section_zones_kept(const char* kind, const std::vector<Section>& before,
                                      const std::vector<Section>& after) {
  for (const Section& each : after) {
    Section intact = each;
    intact.problem.clear();
    if (each.problem.empty() || std::ranges::count(before, intact) == 0) continue;
    return Error{Errc::busy, "the zone is in use; change or delete " + (kind + each.name) +
                                 " first (afterwards: " + each.problem + ")"};
  }
  return {};
}

}  // namespace

void add_alert_definitions(AlertingConfig& config, const DefinitionSet& definitions,
                           DefinitionConflicts& conflicts) {
  const ZoneSet& zones = definitions.zones().in_force();
  for (const ZoneConfig& each : config.zones) {
    if (definitions.zones().is_defined(each.name))
      conflicts.push_back(conflict_with_file(storage::zone_kind, each.name));
  }
  add_defined_sections(config.alerts, storage::alert_kind, definitions.alerts(), zones, alerts_max,
                       conflicts);
  add_defined_sections(config.trips, storage::trip_kind, definitions.trips(), zones, trips_max,
                       conflicts);
}

std::set<Bytes> zones_named_by_definitions(const AlertingConfig& config) {
  std::set<Bytes> zones;
  for (const AlertConfig& each : config.alerts) {
    if (each.is_defined) add_named_zones({each.when, each.clear, each.signal}, zones);
  }
  for (const TripConfig& each : config.trips) {
    if (each.is_defined) add_named_zones({each.begin, each.end, each.speed}, zones);
  }
  return zones;
}

Result<void> check_zones_kept(const AlertingConfig& before, const AlertingConfig& after) {
  Result<void> kept = check_section_zones_kept("alert ", before.alerts, after.alerts);
  if (!kept) return kept;
  return check_section_zones_kept("trip ", before.trips, after.trips);
}

}  // namespace naru::broker
