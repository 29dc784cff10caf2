// storage/tables/definitions_row.hpp
//
// Definitions are the users, ACL entries, streams, rules, sinks, alerts, trips, zones, mappings
// and bans that were made through the API. The record set has them. Each node also stores the last
// ones that it has applied, in the family meta, so that it starts with them before it reaches the
// record set's leader. Each has a row of its own, whose value is its JSON. A store below format 4
// has them all in one DefinitionsRow.
//
// No IO. Values. A stored format.
#pragma once

#include <algorithm>
#include <utility>
#include <vector>

#include "storage/base/bytes.hpp"
#include "storage/base/snapshot_map.hpp"

namespace naru::storage {

// JSON objects by KIND/NAME.
using Definitions = SnapshotMap<Bytes, Bytes>;

inline constexpr BytesView user_kind = "$user", acl_kind = "$acl";
inline constexpr BytesView stream_kind = "$stream", rule_kind = "$rule";
inline constexpr BytesView sink_definition_kind = "$sink";
inline constexpr BytesView alert_kind = "$alert", trip_kind = "$trip", zone_kind = "$zone";
inline constexpr BytesView mapping_kind = "$mapping", ban_kind = "$ban";

// Whether the sink of that name is paused, as {"paused": BOOL, "at": TIME}.
inline constexpr BytesView sink_pause_kind = "$sink_pause";
// Only release 0.5.0 writes these, and needs them when an upgrade is undone.
inline constexpr BytesView setting_kind = "$setting";

inline Bytes definition_key(BytesView kind, BytesView name) {
  return Bytes{kind}.append("/").append(name);
}
// Returns the kind and the name.
inline std::pair<BytesView, Bytes> split_definition_key(BytesView key) {
  const BytesView kind = key.substr(0, key.find('/'));
  return {kind, Bytes{key.substr(std::min(kind.size() + 1, key.size()))}};
}

// Calls visit(name, json) for each definition of the kind, in any ordered map by KIND/NAME.
template <class Visitor>
void each_definition(const auto& definitions, BytesView kind, Visitor&& visit) {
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

// A node's copy, from rows of both forms.
struct StoredDefinitions {
  Definitions definitions;
  bool is_stored = false;     // False if the node has never stored a copy.
  bool has_own_rows = false;  // Set if the DefinitionsRow is stored, and has no entries.
};

}  // namespace naru::storage
