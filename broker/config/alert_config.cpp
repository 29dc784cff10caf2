// broker/config/alert_config.cpp
#include "broker/config/alert_config.hpp"

#include "broker/config/config.hpp"
#include "broker/fleet/alert/alert_set.hpp"
#include "broker/fleet/device/state_expression.hpp"
#include "broker/rules/report_fields.hpp"
#include "broker/rules/zone/zone.hpp"

namespace naru::broker {
namespace {

constexpr std::int64_t alert_duration_ms_max = 366LL * 24 * 3600 * 1000;

using KeyedExpressions = std::initializer_list<std::pair<const char*, BytesView>>;

std::optional<ConfigFault> check_expressions(const char* kind, const AlertingSection& section,
                                             KeyedExpressions expressions, const ZoneSet* zones) {
  for (const auto& [key, source] : expressions) {
    if (source.empty()) continue;
    FieldList fields;
    const Result<Expression> parsed = parse_state_expression(source, fields);
    if (parsed && zones == nullptr) continue;
    const Bytes cause = parsed ? check_zone_references(fields, zones) : parsed.error().text;
    if (cause.empty()) continue;
    const std::string title = std::string{kind} + " " + section.name;
    const SourceLine* const place = find_place(section.places, key);
    return ConfigFault{title, (title + ": ").append(key).append(": ").append(cause),
                       place != nullptr ? *place : SourceLine{}};
  }
  return std::nullopt;
}

}  // namespace

// clang-format off
const std::vector<OptionRow<AlertConfig>>& alert_options() {
  static const std::vector<OptionRow<AlertConfig>> rows = {
    option<&AlertConfig::when>({.key = "when", .help = "Condition on the device's state that raises the alert. With silent, it is optional and selects the states in which a silence counts."}),
    option<&AlertConfig::clear>({.key = "clear", .help = "Condition that clears the alert. Defaults to the negation of when."}),
    option<&AlertConfig::lasts>({.key = "for", .type = OptionType::duration, .default_text = "0", .max = alert_duration_ms_max, .help = "How long when must hold before the alert is raised."}),
    option<&AlertConfig::silent>({.key = "silent", .type = OptionType::duration, .default_text = "0", .max = alert_duration_ms_max, .help = "Raise the alert for a device that has not reported for this long; 0 for never. The broker's own downtime does not count."}),
    option<&AlertConfig::signal>({.key = "signal", .help = "With silent: the one field whose reports count, such as gps.lat. By default any report counts."}),
    option<&AlertConfig::match>({.key = "match", .help = "Pattern of the device ids to which the alert applies, such as van-*. Defaults to all devices."}),
    option<&AlertConfig::tags>({.key = "tags", .help = "Keys of the device's tags that each event carries, separated by commas."}),
    option<&AlertConfig::each_feature>({.key = "each_feature", .type = OptionType::boolean, .default_text = "false", .help = "With in_zone(): clear the alert and raise it again when the device moves from one named feature into another."}),
  };
  return rows;
}

const std::vector<OptionRow<TripConfig>>& trip_options() {
  static const std::vector<OptionRow<TripConfig>> rows = {
    option<&TripConfig::begin>({.key = "begin", .help = "Condition on the device's state that begins a trip."}),
    option<&TripConfig::end>({.key = "end", .help = "Condition that ends the trip. Defaults to the negation of begin."}),
    option<&TripConfig::lasts>({.key = "for", .type = OptionType::duration, .default_text = "0", .max = alert_duration_ms_max, .help = "How long end must hold, so that a short stop does not end the trip."}),
    option<&TripConfig::silent>({.key = "silent", .type = OptionType::duration, .max = alert_duration_ms_max, .help = "End a trip when the device has been silent or without a fix for this long, and at least for the time of for; 0 for never. Defaults to 15m if begin or end reads the speed."}),
    option<&TripConfig::odometer>({.key = "odometer", .help = "Expression for the odometer in metres, such as mileage_km * 1000. If not set, the distance is measured between positions."}),
    option<&TripConfig::tags>({.key = "tags", .help = "Keys of the device's tags that each trip carries, separated by commas. A change of one of them ends the trip."}),
    option<&TripConfig::speed>({.key = "speed", .help = "Expression whose highest value is the trip's top_speed. Defaults to the field speed."}),
    option<&TripConfig::match>({.key = "match", .help = "Pattern of the device ids whose trips are recorded, such as van-*. Defaults to all devices."}),
  };
  return rows;
}

const std::vector<OptionRow<ZoneConfig>>& zone_options() {
  static const std::vector<OptionRow<ZoneConfig>> rows = {
    option<&ZoneConfig::file>({.key = "file", .help = "GeoJSON, GBFS or MDS file with the zone's area. A reload reads it again."}),
    option<&ZoneConfig::margin>({.key = "margin", .type = OptionType::integer, .default_text = "0", .max = static_cast<std::int64_t>(zone_margin_m_max), .unit = "metres", .help = "Default margin of in_zone() around the zone, against the drift of positions."}),
  };
  return rows;
}
// clang-format on

AlertSemantics alert_semantics_of(const Config& config) {
  AlertSemantics semantics;
  for (const RuleConfig& rule : config.rules) {
    ReportFields report;
    if (rule.transient.empty() || report.parse_transient(rule.transient)) continue;
    for (const JsonPath& path : report.transient()) {
      Bytes& leaf_path = semantics.transient.emplace_back();
      for (const JsonStep& name : path) leaf_path.append(std::get<Bytes>(name)).push_back('\0');
    }
  }
  return semantics;
}

Result<std::shared_ptr<const AlertSet>> compile_alerts(const std::vector<AlertConfig>& alerts,
                                                       const std::vector<TripConfig>& trips,
                                                       const AlertSemantics& semantics) {
  const auto ms = [](Millis time) { return static_cast<std::uint64_t>(time.count()); };
  std::vector<Bytes> unloaded;
  const auto skips = [&unloaded](const AlertingSection& section) {
    if (!section.is_loaded) unloaded.push_back(section.name);
    return !section.is_loaded;
  };
  std::vector<AlertDefinition> alert_definitions;
  alert_definitions.reserve(alerts.size());
  for (const AlertConfig& each : alerts) {
    if (skips(each)) continue;
    alert_definitions.push_back({each.name, each.when, each.clear, ms(each.lasts), ms(each.silent),
                                 each.match, each.signal, each.tags, each.each_feature});
  }
  std::vector<TripDefinition> trip_definitions;
  trip_definitions.reserve(trips.size());
  for (const TripConfig& each : trips) {
    if (skips(each)) continue;
    const auto silent_ms = each.silent ? std::optional{ms(*each.silent)} : std::nullopt;
    trip_definitions.push_back({each.name, each.begin, each.end, ms(each.lasts), each.speed,
                                each.match, silent_ms, each.odometer, each.tags});
  }
  return AlertSet::compile(alert_definitions, trip_definitions, std::move(unloaded), semantics);
}

std::shared_ptr<const ZoneSet> collect_zones(const std::vector<ZoneConfig>& zones) {
  auto set = std::make_shared<ZoneSet>();
  for (const ZoneConfig& each : zones) {
    if (each.area.compiled) set->put(each.name, *each.area.compiled);
  }
  return set;
}

std::optional<ConfigFault> find_expression_fault(const AlertConfig& alert, const ZoneSet* zones) {
  return check_expressions("alert", alert,
                           {{"when", alert.when}, {"clear", alert.clear}, {"signal", alert.signal}},
                           zones);
}

std::optional<ConfigFault> find_expression_fault(const TripConfig& trip, const ZoneSet* zones) {
  return check_expressions("trip", trip,
                           {{"begin", trip.begin},
                            {"end", trip.end},
                            {"speed", trip.speed},
                            {"odometer", trip.odometer}},
                           zones);
}

std::vector<ConfigFault> faults_of_alerting(const AlertingConfig& config) {
  std::vector<ConfigFault> faults;
  const auto check = [&](const char* kind, const auto& section, const auto& compiled) {
    if (compiled) return;
    const ConfigFault of_section{kind + section.name, compiled.error().text};
    faults.push_back(find_expression_fault(section, nullptr).value_or(of_section));
  };
  for (const AlertConfig& each : config.alerts) check("alert ", each, compile_alerts({each}, {}));
  for (const TripConfig& each : config.trips) check("trip ", each, compile_alerts({}, {each}));
  if (faults.empty()) {
    const auto together = compile_alerts(config.alerts, config.trips);
    if (!together) faults.push_back({"", together.error().text});
  }
  for (const ZoneConfig& each : config.zones) {
    const std::string title = "zone " + each.name;
    if (each.file.empty()) faults.push_back({title, title + " has no 'file PATH'"});
  }
  if (config.zones.size() > zones_max) faults.push_back({"", "there can be at most 10,000 zones"});
  return faults;
}

}  // namespace naru::broker
