#include "storage/tables/meta.hpp"

#include "storage/tables/schema.hpp"

namespace naru::storage {

void NodeRow::raise_format(FormatVersion version) {
  if (version <= format_version()) return;
  is_replica = has_raft_logs();
  format = version;
}

Result<NodeRow> next_incarnation(const KvStore& store, std::uint64_t fresh_node) {
  const auto kept = store.get(Family::meta, node_key);
  if (!kept) return kept.error();
  NodeRow row;
  row.node = fresh_node;
  if (*kept) {
    if ((*kept)->empty() || (**kept)[0] != 1 || !decode_row(**kept, row)) {
      return Error{Errc::newer,
                   "the store's node row was written by a later release; use that release"};
    }
    if (row.format > format_version_max) {
      return Error{Errc::newer, "the store has format " + std::to_string(row.format) +
                                    ", this release supports up to " +
                                    std::to_string(format_version_max) + "; use the later release"};
    }
  }
  ++row.incarnation;
  return row;
}

Result<NodeRow> begin_incarnation(KvStore& store, std::uint64_t fresh_node) {
  auto row = next_incarnation(store, fresh_node);
  if (!row) return row;
  Batch batch;
  batch.put(Family::meta, node_key, encode_row(*row));
  const auto committed = store.commit(batch, Durability::synced);
  if (!committed) return committed.error();
  return row;
}

StoreMillis resume_store_time(const TimeRow& kept, WallMillis wall, bool wall_trusted) {
  const bool counts = wall_trusted && kept.wall != 0 && wall > kept.wall;
  return kept.store + (counts ? wall - kept.wall : 0);
}

namespace {

// As new where the store has none.
template <class Row>
Result<Row> read_row(const KvStore& store, BytesView key) {
  const auto kept = store.get(Family::meta, key);
  if (!kept) return kept.error();
  Row row;
  if (*kept && !decode_row(**kept, row)) {
    return Error{Errc::newer, "the store's " + Bytes{key} +
                                  " row was written by a later release; use that release"};
  }
  return row;
}

}  // namespace

Result<TimeRow> read_time(const KvStore& store) { return read_row<TimeRow>(store, time_key); }

Result<ClockTrustRow> read_clock_trust(const KvStore& store) {
  return read_row<ClockTrustRow>(store, clock_trust_key);
}

Result<StopRow> read_stop(const KvStore& store) { return read_row<StopRow>(store, stop_key); }

Result<ClockRow> read_clock(const KvStore& store) { return read_row<ClockRow>(store, clock_key); }

Result<BridgesRow> read_bridges(const KvStore& store) {
  return read_row<BridgesRow>(store, bridges_key);
}

Result<BridgeFiltersRow> read_bridge_filters(const KvStore& store) {
  return read_row<BridgeFiltersRow>(store, bridge_filters_key);
}

Result<SecretRow> read_secret(const KvStore& store) {
  return read_row<SecretRow>(store, secret_key);
}

Result<PausedSinksRow> read_paused_sinks(const KvStore& store) {
  return read_row<PausedSinksRow>(store, paused_sinks_key);
}

Result<RuleSwitchesRow> read_rule_switches(const KvStore& store) {
  return read_row<RuleSwitchesRow>(store, rule_switches_key);
}

Result<StoredDefinitions> read_definitions(const KvStore& store) {
  const auto single = read_row<DefinitionsRow>(store, definitions_key);
  if (!single) return single.error();
  StoredDefinitions stored{{}, single->is_stored, single->is_stored && single->entries.empty()};
  for (const auto& each : single->entries) stored.definitions.put(each.name, each.json);
  const auto rows = store.scan(Family::meta, definition_row_prefix, definition_rows_end);
  for (; rows->valid(); rows->next()) {
    stored.definitions.put(Bytes{rows->key().substr(definition_row_prefix.size())},
                           Bytes{rows->value()});
  }
  if (const auto status = rows->status(); !status) return status.error();
  return stored;
}

bool is_readable_meta(BytesView key, BytesView value) {
  NodeRow node;
  TimeRow time;
  StopRow stop;
  ClockTrustRow trust;
  ClockRow clock;
  BridgesRow bridges;
  BridgeFiltersRow filters;
  SecretRow secret;
  PausedSinksRow paused;
  RuleSwitchesRow switches;
  DefinitionsRow definitions;
  if (key == node_key) return decode_row(value, node) && node.format <= format_version_max;
  if (key == scrub_key) return value.empty();
  if (key == time_key) return decode_row(value, time);
  if (key == clock_trust_key) return decode_row(value, trust);
  if (key == stop_key) return decode_row(value, stop);
  if (key == clock_key) return decode_row(value, clock);
  if (key == bridge_filters_key) return decode_row(value, filters);
  if (key == secret_key) return decode_row(value, secret);
  if (key == paused_sinks_key) return decode_row(value, paused);
  if (key == rule_switches_key) return decode_row(value, switches);
  if (key.starts_with(definition_row_prefix)) return !value.empty();
  if (key == definitions_key) return decode_row(value, definitions);
  return key == bridges_key && decode_row(value, bridges);
}

}  // namespace naru::storage
