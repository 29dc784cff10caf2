// broker/config/definition_set.hpp
//
// DefinitionSet has the streams, rules, sinks, alerts, trips, zones and mappings that were defined
// through the API. Each is parsed once, when it changes. with_definitions() adds them to a
// configuration.
//
// Reads no file but the time zone database. A value; a copy takes constant time.
#pragma once

#include "broker/config/config.hpp"
#include "broker/config/sink_definition.hpp"
#include "broker/config/zone_catalog.hpp"
#include "storage/tables/definitions_row.hpp"

namespace naru::broker {

class DefinitionSet {
 public:
  template <class Section>
  struct Parsed {
    Result<Section> section;
    Bytes json;
  };
  template <class Section>
  using ByName = SnapshotMap<Bytes, Parsed<Section>>;

  // Sets a definition, or deletes it if `json` is empty. Returns false, and changes nothing, for a
  // kind that this class does not have.
  bool define(BytesView kind, const Bytes& name, BytesView json);
  void use_file_zones(const std::vector<ZoneConfig>& zones) { zones_.use_file(zones); }
  // Parses the rules with an error again, because their time zone may be installed now. Returns
  // true if one of them has no error anymore.
  bool retry_rules();

  const ByName<StreamConfig>& streams() const { return streams_; }
  const ByName<RuleConfig>& rules() const { return rules_; }
  const ByName<DefinedOptions>& sinks() const { return sinks_; }
  const ByName<AlertConfig>& alerts() const { return alerts_; }
  const ByName<TripConfig>& trips() const { return trips_; }
  const ByName<MappingConfig>& mappings() const { return mappings_; }
  const ZoneCatalog& zones() const { return zones_; }

 private:
  ByName<StreamConfig> streams_;
  ByName<RuleConfig> rules_;
  ByName<DefinedOptions> sinks_;
  ByName<AlertConfig> alerts_;
  ByName<TripConfig> trips_;
  ByName<MappingConfig> mappings_;
  ZoneCatalog zones_;
  SnapshotMap<Bytes, Bytes> failed_rules_;  // Their JSON, by name.
};

// What keeps a definition from being in force as it was written.
struct DefinitionConflict {
  // A request that brings about a conflict of either kind is refused.
  enum class Kind : std::uint8_t {
    notice,   // The file overrides the definition, or it is in force beyond a limit.
    problem,  // The definition does not do its work, and the node's status is red.
  };

  Bytes key;  // KIND/NAME.
  Kind kind = Kind::problem;
  Error error;  // Its text starts with the definition, such as "rule speeding".
};
using DefinitionConflicts = std::vector<DefinitionConflict>;

// `kind` is a constant of definitions_row.hpp.
DefinitionConflict make_conflict(
    BytesView kind, const Bytes& name, Error error,
    DefinitionConflict::Kind severity = DefinitionConflict::Kind::problem);
// Of a definition whose name the file has too.
DefinitionConflict conflict_with_file(BytesView kind, const Bytes& name);

}  // namespace naru::broker
