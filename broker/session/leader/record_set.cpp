// broker/session/leader/record_set.cpp
#include "broker/session/leader/record_set.hpp"

namespace naru::broker {
namespace {

Bytes record_name(BytesView kind, BytesView name) { return Bytes{kind}.append("/").append(name); }

RecordSet::Entry entry_of(BytesView name, const RecordTable::Record* record) {
  if (record == nullptr) return {Bytes{name}, 0, {}};
  return {Bytes{name}, record->version, record->value};
}

bool has_capacity_for(const RecordTable& table, BytesView name) {
  const std::size_t own = table.own_records().size();
  return name.starts_with(RecordSet::own_kind_mark)
             ? own < RecordSet::own_capacity
             : table.records().size() - own < RecordSet::capacity;
}

}  // namespace

LaneState* RecordSet::open(std::uint64_t request) {
  const LaneId lane = cluster::lane_of(key);
  if (context_.decides(lane)) return &context_.led(lane);
  context_.output.answered.push_back({request, true});
  return nullptr;
}

// After a failed commit another record can take the position, which only costs a further attempt.
bool RecordSet::is_busy(LaneState& lane) const {
  const cluster::LaneLog& log = lane.log();
  return log.term() == last_change_.term && log.applied() < last_change_.index &&
         last_change_.index <= log.reserved();
}

void RecordSet::confirm(LaneState& lane, std::uint64_t request) {
  if (!context_.units.is_replicated() && !is_busy(lane)) {
    return context_.output.answered.push_back({request, false});
  }
  UnitDraft unit{context_.units};
  unit.add(lane, storage::record_row_body({record_name({}, {})}));  // There is none.
  unit.request(request);
  unit.submit(true);
}

RecordSet::Verdict RecordSet::change(std::span<const Change> changes, std::uint64_t request) {
  LaneState* const lane = open(request);
  if (lane == nullptr) return {};
  const RecordTable& table = lane->records();
  std::uint64_t newest = table.newest(), count = table.records().size();
  std::vector<storage::ConsumerPut> rows;
  for (const Change& change : changes) {
    const Bytes name = record_name(change.kind, change.name);
    const RecordTable::Record* const stored = table.find(name);
    const std::uint64_t current = stored != nullptr ? stored->version : 0;
    const auto refuse = [&](Outcome outcome) {
      confirm(*lane, request);
      return Verdict{outcome, current};
    };
    if (change.if_version.value_or(current) != current) return refuse(Outcome::conflict);
    if (current == 0 && !change.value) return refuse(Outcome::missing);
    if (current == 0 && !has_capacity_for(table, name)) return refuse(Outcome::full);
    if (is_busy(*lane)) return refuse(Outcome::busy);
    ++newest;
    count = count + (change.value ? 1 : 0) - (current != 0 ? 1 : 0);
    rows.push_back(storage::record_row_body(
        change.value ? storage::RecordRow{name, newest, *change.value} : storage::RecordRow{name}));
  }
  UnitDraft unit{context_.units};
  for (storage::ConsumerPut& row : rows) unit.add(*lane, std::move(row));
  last_change_ = lane->log().next();
  unit.add(*lane, storage::record_totals_body(newest, count));
  unit.request(request);
  unit.submit(true);
  return {Outcome::changed, newest};
}

RecordSet::Entry RecordSet::get(BytesView kind, BytesView name, std::uint64_t request) {
  LaneState* const lane = open(request);
  if (lane == nullptr) return {};
  confirm(*lane, request);
  return entry_of(name, lane->records().find(record_name(kind, name)));
}

std::vector<RecordSet::Entry> RecordSet::list(BytesView kind, BytesView after, std::size_t limit,
                                              std::uint64_t request) {
  LaneState* const lane = open(request);
  if (lane == nullptr) return {};
  confirm(*lane, request);
  return page(*lane, kind, after, limit);
}

std::optional<std::vector<RecordSet::Entry>> RecordSet::peek(BytesView kind) {
  if (!context_.decides(cluster::lane_of(key))) return std::nullopt;
  return page(context_.led(cluster::lane_of(key)), kind, {}, capacity);
}

std::vector<RecordSet::Entry> RecordSet::page(const LaneState& lane, BytesView kind,
                                              BytesView after, std::size_t limit) {
  const Bytes prefix = record_name(kind, {});
  const RecordTable::Records& records = lane.records().records();
  std::vector<Entry> entries;
  for (auto at = records.upper_bound(record_name(kind, after));
       at != records.end() && at->first.starts_with(prefix) && entries.size() < limit; ++at) {
    entries.push_back(entry_of(BytesView{at->first}.substr(prefix.size()), &at->second));
  }
  return entries;
}

std::optional<RecordSet::OwnChanges> RecordSet::own_changes(std::uint64_t since,
                                                            std::size_t limit) {
  if (!context_.decides(cluster::lane_of(key))) return std::nullopt;
  const RecordTable& table = context_.led(cluster::lane_of(key)).records();
  const RecordTable::NamesByVersion& written = table.own_records();
  OwnChanges changes{table.newest(), written.size(), {}, {}};
  for (auto at = written.upper_bound(since); at != written.end() && changes.entries.size() < limit;
       ++at) {
    changes.entries.push_back(entry_of(at->second, table.find(at->second)));
  }
  const RecordTable::NamesByVersion& deleted = table.own_deletions();
  for (auto at = deleted.upper_bound(since); since != 0 && at != deleted.end(); ++at) {
    // A full page leaves later deletions to the next page.
    if (changes.entries.size() == limit && at->first > changes.entries.back().version) break;
    if (table.find(at->second) == nullptr) changes.deleted.push_back(at->second);
  }
  return changes;
}

}  // namespace naru::broker
