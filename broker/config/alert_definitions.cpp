// broker/config/alert_definitions.cpp
#include "broker/config/alert_definitions.hpp"

#include <algorithm>
#include <set>

#include <nlohmann/json.hpp>

#include "broker/alert/alert_definition.hpp"
#include "broker/auth/digest.hpp"
#include "broker/config/definitions.hpp"
#include "broker/json/exact_json.hpp"
#include "broker/zone/zone.hpp"

namespace naru::broker {
namespace {

// Each node stores all definitions in one row, at each change.
constexpr std::size_t defined_zones_bytes_max = std::size_t{4} << 20;
constexpr int zone_json_depth_max = 64;

Error conflict_with_file() { return {Errc::busy, "the configuration file defines it"}; }

Error with_title(const std::string& title, Error error) {
  if (!error.text.starts_with(title)) error.text.insert(0, title + ": ");
  return error;
}

Result<Zone> parse_zone_definition(BytesView json) {
  const auto body = parse_exact_json(json, zone_json_depth_max);
  if (!body || !body->contains("geojson") || body->size() != 1 + body->count("margin_m")) {
    return Error{Errc::invalid, R"(expected {"geojson": {...}}, and optionally "margin_m")"};
  }
  const auto margin = body->value("margin_m", nlohmann::ordered_json{});
  const auto metres = margin.is_null() ? std::optional<std::uint64_t>{0} : as_whole_number(margin);
  if (!metres || static_cast<double>(*metres) > zone_margin_m_max) {
    return Error{Errc::invalid, "margin_m must be a whole number of metres from 0 to 10,000"};
  }
  const auto& geojson = body->at("geojson");
  return Zone::parse(geojson.is_string() ? geojson.get<Bytes>() : dump_exact_json(geojson),
                     static_cast<double>(*metres));
}

class ZoneMerger {
 public:
  ZoneMerger(std::vector<ZoneConfig>& zones, std::span<const ZoneConfig> known) : zones_(zones) {
    for (const ZoneConfig& each : zones) file_names_.insert(each.name);
    for (const ZoneConfig& each : known) {
      if (each.is_defined) compiled_.emplace(each.area.digest, each.area.compiled);
    }
  }

  Result<void> add(const Bytes& name, BytesView json) {
    if (!is_config_name(name)) {
      return Error{Errc::invalid, "a name must be 1 to 64 letters, digits, '_', '-' and '.'"};
    }
    if (file_names_.contains(name)) return conflict_with_file();
    if (zones_.size() >= zones_max)
      return Error{Errc::no_space, "there can be at most 10,000 zones"};
    if (bytes_ + json.size() > defined_zones_bytes_max) {
      return Error{Errc::no_space,
                   "the zones of the API would exceed 4 MiB together; define large ones in the "
                   "configuration file"};
    }
    const Bytes digest = sha256(json);
    std::shared_ptr<const Zone>& compiled = compiled_[digest];
    if (!compiled) {
      Result<Zone> parsed = parse_zone_definition(json);
      if (!parsed) return Error{Errc::invalid, parsed.error().text};
      compiled = std::make_shared<const Zone>(std::move(*parsed));
    }
    bytes_ += json.size();
    ZoneConfig& zone = zones_.emplace_back();
    zone.name = name;
    zone.is_defined = true;
    zone.margin = static_cast<std::uint32_t>(compiled->margin_m());
    zone.area = {compiled, digest};
    return {};
  }

 private:
  std::vector<ZoneConfig>& zones_;
  std::set<std::string> file_names_;
  std::map<Bytes, std::shared_ptr<const Zone>> compiled_;  // By digest.
  std::size_t bytes_ = 0;
};

// Returns the conflict of the section, which may have been added nevertheless.
template <class Section>
Result<void> add_defined_section(std::vector<Section>& sections, Result<Section> section,
                                 const ZoneSet& zones, std::size_t limit) {
  if (!section) return section.error();
  if (std::ranges::count(sections, section->name, &Section::name) != 0) return conflict_with_file();
  if (sections.size() >= limit) {
    return Error{Errc::no_space,
                 "there would be more than " + std::to_string(limit) + "; delete one first"};
  }
  Section& added = sections.emplace_back(std::move(*section));
  added.is_defined = true;
  const std::optional<ConfigFault> fault = find_expression_fault(added, &zones);
  if (!fault) return {};
  added.problem = fault->text;
  return Error{Errc::invalid, fault->text};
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

void add_alert_definitions(AlertingConfig& config, const storage::Definitions& definitions,
                           std::span<const ZoneConfig> known_zones, std::vector<Error>& conflicts) {
  const auto report = [&](const std::string& title, const Result<void>& outcome) {
    if (!outcome) conflicts.push_back(with_title(title, outcome.error()));
  };
  ZoneMerger merger{config.zones, known_zones};
  storage::each_definition(definitions, storage::zone_kind, [&](const Bytes& name, BytesView json) {
    report("zone " + name, merger.add(name, json));
  });
  const std::shared_ptr<const ZoneSet> zones = collect_zones(config.zones);
  storage::each_definition(
      definitions, storage::alert_kind, [&](const Bytes& name, BytesView json) {
        report("alert " + name,
               add_defined_section(config.alerts, parse_alert_definition(name, json), *zones,
                                   alerts_max));
      });
  storage::each_definition(definitions, storage::trip_kind, [&](const Bytes& name, BytesView json) {
    report("trip " + name,
           add_defined_section(config.trips, parse_trip_definition(name, json), *zones, trips_max));
  });
}

Result<void> check_zones_kept(const AlertingConfig& before, const AlertingConfig& after) {
  Result<void> kept = check_section_zones_kept("alert ", before.alerts, after.alerts);
  if (!kept) return kept;
  return check_section_zones_kept("trip ", before.trips, after.trips);
}

}  // namespace naru::broker
