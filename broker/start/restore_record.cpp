// broker/start/restore_record.cpp
#include "broker/start/restore_record.hpp"

#include <algorithm>

#include "broker/session/state/record_table.hpp"
#include "broker/start/restore_terms.hpp"
#include "broker/text/format_utc.hpp"
#include "broker/text/json/json_object_writer.hpp"
#include "broker/text/parse_number.hpp"

namespace naru::broker {
namespace {

// The mirror of another node can be ahead of a rolled-back record set. It notices the new record
// only if that has a version which the mirror has not seen.
constexpr std::uint64_t skipped_record_versions = 1'000'000;

// Two restores of one backup do not know of each other, so the name is a time.
Bytes name_restore(WallMillis now, BytesView newest_name) {
  constexpr std::size_t digits = 20;
  const Bytes number = std::to_string(std::max(now, parse_number(newest_name).value_or(0) + 1));
  return Bytes(digits - number.size(), '0') + number;
}

}  // namespace

RestoreRecord RestoreRecord::decode(BytesView json) {
  const auto field = [json](const char* name) { return json_value_at(json, {Bytes{name}}); };
  const auto time = [&](const char* name) { return parse_number(field(name).raw).value_or(0); };
  RestoreRecord record{time("from"), time("until"), time("undone_since")};
  Bytes scratch;
  if (const JsonSpan text = field("gap"); text.kind == JsonSpan::Kind::text)
    record.gap = said(text, scratch);
  return record;
}

Bytes RestoreRecord::encode() const {
  JsonObjectWriter json;
  json.number("from", from);
  json.number("until", until);
  json.number("undone_since", undone_since);
  json.text("gap", gap);
  return json.finish();
}

Bytes RestoreRecord::describe_undone() const {
  if (undone_since == 0) return {};
  return "the store has gone back to an earlier state, so these changes since " +
         format_utc("%Y-%m-%dT%H:%M:%SZ", undone_since) +
         " may be undone: revocations, issued certificates, bans, tokens, users, definitions, "
         "erasures and cancellations" +
         (gap.empty() ? "" : " (" + gap + ")") +
         ". Repeat those that you need, and then run `naru store acknowledge`";
}

std::vector<storage::ConsumerPut> add_restore_record(const RecordTable& table,
                                                     RestoreRecord record) {
  std::vector<std::pair<Bytes, RestoreRecord>> earlier;  // By name, oldest first.
  storage::each_definition(table.records(), restore_kind,
                           [&](const Bytes& name, const RecordTable::Record& stored) {
                             earlier.emplace_back(name, RestoreRecord::decode(stored.value));
                           });
  std::vector<storage::ConsumerPut> rows;
  std::uint64_t version = table.newest() + skipped_record_versions;
  std::uint64_t count = table.records().size() + 1;
  const auto put = [&](BytesView name, const RestoreRecord& value) {
    rows.push_back(storage::record_row_body(
        {storage::definition_key(restore_kind, name), ++version, value.encode()}));
  };
  if (earlier.size() >= restore_records_max) {
    const RestoreRecord& oldest = earlier[0].second;
    const RestoreRecord& next = earlier[1].second;
    rows.push_back(
        storage::record_row_body({storage::definition_key(restore_kind, earlier[0].first)}));
    --count;
    put(earlier[1].first, {std::min(oldest.from, next.from), std::max(oldest.until, next.until)});
  }
  const WallMillis unacknowledged = earlier.empty() ? 0 : earlier.back().second.undone_since;
  if (unacknowledged != 0 && (record.undone_since == 0 || unacknowledged < record.undone_since))
    record.undone_since = unacknowledged;
  put(name_restore(record.until, earlier.empty() ? BytesView{} : earlier.back().first), record);
  rows.push_back(storage::record_totals_body(version, count));
  return rows;
}

Bytes newest_restore_name(const storage::Definitions* records) {
  Bytes newest;
  if (records == nullptr) return newest;
  storage::each_definition(*records, restore_kind,
                           [&](const Bytes& name, const Bytes& /*json*/) { newest = name; });
  return newest;
}

Bytes undone_decisions_problem(const storage::Definitions* records) {
  const Bytes name = newest_restore_name(records);
  if (name.empty()) return {};
  return RestoreRecord::decode(*records->find(storage::definition_key(restore_kind, name)))
      .describe_undone();
}

}  // namespace naru::broker
