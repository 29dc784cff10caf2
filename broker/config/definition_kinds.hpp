// broker/config/definition_kinds.hpp
//
// The table of the kinds of definition that have the routes GET, PUT and DELETE
// /v1/COLLECTION/NAME.
//
// Constants. Any thread.
#pragma once

#include <array>
#include <cstdint>

#include "storage/tables/definitions_row.hpp"

namespace naru::broker {

struct DefinitionKind {
  // What GET /v1/COLLECTION returns.
  enum class List : std::uint8_t {
    in_force,     // A summary of each object that is in force, also of those of the file.
    definitions,  // Pages of the definitions themselves.
  };

  const char* collection = "";  // In the path.
  BytesView kind, noun;
  List list = List::in_force;
};

// A definition refers only to definitions of earlier rows.
inline constexpr auto definition_kinds = std::to_array<DefinitionKind>({
    {"streams", storage::stream_kind, "stream"},
    {"zones", storage::zone_kind, "zone"},
    {"rules", storage::rule_kind, "rule"},
    {"alerts", storage::alert_kind, "alert"},
    {"trips", storage::trip_kind, "trip"},
    {"sinks", storage::sink_definition_kind, "sink"},
    {"mappings", storage::mapping_kind, "mapping", DefinitionKind::List::definitions},
    {"users", storage::user_kind, "user", DefinitionKind::List::definitions},
    {"acl", storage::acl_kind, "ACL entry", DefinitionKind::List::definitions},
});

}  // namespace naru::broker
