// storage/tables/definitions_row.hpp
//
// Definitions are the users, ACL entries, streams, rules, sinks, alerts, trips and zones that were
// made through the API. The record set has them. Each node also stores the last ones that it has
// applied, in the family meta, so that it starts with them before it reaches the record set's
// leader.
//
// No IO. Values. A stored format.
#pragma once

#include <map>
#include <vector>

#include "storage/base/bytes.hpp"

namespace naru::storage {

// JSON objects by KIND/NAME.
using Definitions = std::map<Bytes, Bytes, std::less<>>;

inline constexpr BytesView user_kind = "$user", acl_kind = "$acl";
inline constexpr BytesView stream_kind = "$stream", rule_kind = "$rule";
// From format 3 on.
inline constexpr BytesView sink_definition_kind = "$sink";
inline constexpr BytesView alert_kind = "$alert", trip_kind = "$trip", zone_kind = "$zone";

// Whether the sink of that name is paused, as {"paused": BOOL, "at": TIME}. From format 3 on.
inline constexpr BytesView sink_pause_kind = "$sink_pause";

// Calls visit(name, json) for each definition of the kind.
template <class Visitor>
void each_definition(const Definitions& definitions, BytesView kind, Visitor&& visit) {
  const Bytes prefix = Bytes{kind} + "/";
  for (auto at = definitions.lower_bound(prefix);
       at != definitions.end() && at->first.starts_with(prefix); ++at) {
    visit(at->first.substr(prefix.size()), at->second);
  }
}

struct DefinitionsRow {
  struct Entry {
    Bytes name, json;
    template <class Archive>
    void fields(Archive& a) {
      a(name, json);
    }
  };
  bool is_stored = false;  // False in the row that is read from a store without one.
  std::vector<Entry> entries;

  template <class Archive>
  void fields(Archive& a) {
    a(is_stored, entries);
  }
};

}  // namespace naru::storage
