// broker/config/alert_config.hpp
//
// The `alert`, `trip` and `zone` sections of a configuration, with their option tables and checks.
//
// No IO. Values, part of Config.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/config/access_config.hpp"
#include "broker/fleet/alert/alert_definition.hpp"
#include "storage/base/options.hpp"

namespace naru::broker {

class AlertSet;
class Zone;
class ZoneSet;
struct Config;

inline constexpr std::size_t zones_max = 10'000;

struct AlertingSection {
  std::string name;
  bool is_defined = false;  // Set if it comes from the API.
  std::string problem;      // Set if it comes from the API and does not work on this node.
  bool is_loaded = true;    // Cleared if it is not evaluated at all. It then has a `problem`.
  KeyPlaces places;

  bool operator==(const AlertingSection&) const = default;
};

struct AlertConfig : AlertingSection {
  std::string when, clear, signal, match, tags;
  Millis lasts{0};  // The option `for`.
  Millis silent{0};
  bool each_feature = false;

  bool operator==(const AlertConfig&) const = default;
};

struct TripConfig : AlertingSection {
  std::string begin, end, speed, match, odometer, tags;
  Millis lasts{0};               // The option `for`.
  std::optional<Millis> silent;  // Its default depends on the conditions.

  bool operator==(const TripConfig&) const = default;
};

struct ZoneArea {
  std::shared_ptr<const Zone> compiled;  // Null until the GeoJSON is read.
  std::string digest;                    // Of the file.

  bool operator==(const ZoneArea& other) const { return digest == other.digest; }
};

struct ZoneConfig : AlertingSection {
  std::string file;
  std::uint32_t margin = 0;  // In metres.
  ZoneArea area;             // Set by load_config().

  bool operator==(const ZoneConfig&) const = default;
};

struct AlertingConfig {
  std::vector<AlertConfig> alerts;
  std::vector<TripConfig> trips;
  std::vector<ZoneConfig> zones;
  std::string alert_stream, trip_stream;  // Set by with_definitions().

  bool operator==(const AlertingConfig&) const = default;
};

const std::vector<OptionRow<AlertConfig>>& alert_options();
const std::vector<OptionRow<TripConfig>>& trip_options();
const std::vector<OptionRow<ZoneConfig>>& zone_options();

// REQUIRES: `config` is the effective one, with the rules of the API.
AlertSemantics alert_semantics_of(const Config& config);
// The semantics do not decide whether a definition is valid.
Result<std::shared_ptr<const AlertSet>> compile_alerts(const std::vector<AlertConfig>& alerts,
                                                       const std::vector<TripConfig>& trips,
                                                       const AlertSemantics& semantics = {});
// Leaves out the zones that are not read.
std::shared_ptr<const ZoneSet> collect_zones(const std::vector<ZoneConfig>& zones);

// Checks everything but the content of zones and the references to them.
std::vector<ConfigFault> faults_of_alerting(const AlertingConfig& config);
// Returns the first expression of the section that is invalid, or that names a zone which `zones`
// lacks. Zones are not checked if that is null.
std::optional<ConfigFault> find_expression_fault(const AlertConfig& alert, const ZoneSet* zones);
std::optional<ConfigFault> find_expression_fault(const TripConfig& trip, const ZoneSet* zones);

}  // namespace naru::broker
