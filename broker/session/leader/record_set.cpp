// broker/session/leader/record_set.cpp
//
// The rows belong to the stream RecordSet::key, which no configuration can define:
//
//   consumer            cursor
//   0 kind '/' name     version, value
//   0                   the newest version, the number of records
#include "broker/session/leader/record_set.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

#include "broker/connector/sink_feed.hpp"
#include "storage/base/byte_reader.hpp"
#include "storage/base/byte_writer.hpp"

namespace naru::broker {
namespace {

// The mark hides these rows from the routes that list and delete consumers.
Bytes totals_row() { return Bytes(1, sink_consumer_mark); }
Bytes record_row(BytesView kind, BytesView name) {
  return totals_row().append(kind).append("/").append(name);
}

RecordSet::Entry entry_of(BytesView name, const Bytes* row) {
  if (row == nullptr) return {Bytes{name}, 0, {}};
  ByteReader in{*row};
  const std::uint64_t version = in.u64();
  return {Bytes{name}, version, Bytes{in.rest()}};
}

}  // namespace

std::optional<Bytes> RecordSet::value_in(const storage::ConsumerPut& row, BytesView kind) {
  if (row.stream != key || !row.consumer.starts_with(record_row(kind, {}))) return std::nullopt;
  return entry_of({}, &row.cursor).value;
}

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
  unit.add(lane, storage::ConsumerPut{Bytes{key}, record_row({}, {}), {}});  // There is none.
  unit.request(request);
  unit.submit(true);
}

RecordSet::Verdict RecordSet::change(const Change& change, std::uint64_t request) {
  LaneState* const lane = open(request);
  if (lane == nullptr) return {};
  const Bytes row = record_row(change.kind, change.name);
  const std::uint64_t current = entry_of({}, lane->consumer(key, row)).version;
  std::uint64_t newest = 0, count = 0;
  if (const Bytes* const totals = lane->consumer(key, totals_row())) {
    ByteReader in{*totals};
    newest = in.u64();
    count = in.u64();
  }
  const auto refuse = [&](Outcome outcome) {
    confirm(*lane, request);
    return Verdict{outcome, current};
  };
  if (change.if_version.value_or(current) != current) return refuse(Outcome::conflict);
  if (current == 0 && !change.value) return refuse(Outcome::missing);
  if (current == 0 && count >= capacity) return refuse(Outcome::full);
  if (is_busy(*lane)) return refuse(Outcome::busy);

  Bytes stored, totals;
  if (change.value) {
    ByteWriter{stored}.u64(newest + 1);
    stored += *change.value;
  }
  ByteWriter{totals}.u64(newest + 1);
  ByteWriter{totals}.u64(count + (change.value ? 1 : 0) - (current != 0 ? 1 : 0));
  UnitDraft unit{context_.units};
  unit.add(*lane, storage::ConsumerPut{Bytes{key}, row, std::move(stored)});
  last_change_ = lane->log().next();
  unit.add(*lane, storage::ConsumerPut{Bytes{key}, totals_row(), std::move(totals)});
  unit.request(request);
  unit.submit(true);
  return {Outcome::changed, newest + 1};
}

RecordSet::Entry RecordSet::get(BytesView kind, BytesView name, std::uint64_t request) {
  LaneState* const lane = open(request);
  if (lane == nullptr) return {};
  confirm(*lane, request);
  return entry_of(name, lane->consumer(key, record_row(kind, name)));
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
  const LaneState& lane = context_.led(cluster::lane_of(key));
  if (lane.consumer(key, totals_row()) == nullptr) return std::vector<Entry>{};
  return page(lane, kind, {}, capacity);
}

std::vector<RecordSet::Entry> RecordSet::page(const LaneState& lane, BytesView kind,
                                              BytesView after, std::size_t limit) {
  const Bytes prefix = name_in(key, record_row(kind, {}));
  std::vector<std::pair<BytesView, const Bytes*>> found;
  for (const auto& [row, stored] : lane.consumers()) {
    if (!row.starts_with(prefix)) continue;
    const BytesView name = BytesView{row}.substr(prefix.size());
    if (name > after) found.emplace_back(name, &stored);
  }
  const auto end = found.begin() + static_cast<std::ptrdiff_t>(std::min(limit, found.size()));
  std::partial_sort(found.begin(), end, found.end());
  std::vector<Entry> entries;
  for (auto at = found.begin(); at != end; ++at) entries.push_back(entry_of(at->first, at->second));
  return entries;
}

std::optional<RecordSet::OwnChanges> RecordSet::own_changes(std::uint64_t since,
                                                            std::size_t limit) {
  if (!context_.decides(cluster::lane_of(key))) return std::nullopt;
  const LaneState& lane = context_.led(cluster::lane_of(key));
  OwnChanges changes;
  if (const Bytes* const totals = lane.consumer(key, totals_row())) {
    changes.newest = ByteReader{*totals}.u64();
  }
  if (changes.newest == since) return changes;
  const Bytes all = name_in(key, totals_row()), own = all + Bytes{own_kind_mark};
  std::vector<std::tuple<std::uint64_t, BytesView, const Bytes*>> found;
  for (const auto& [row, stored] : lane.consumers()) {
    if (!row.starts_with(own)) continue;
    ++changes.count;
    const std::uint64_t version = ByteReader{stored}.u64();
    if (version > since) found.emplace_back(version, BytesView{row}.substr(all.size()), &stored);
  }
  const auto end = found.begin() + static_cast<std::ptrdiff_t>(std::min(limit, found.size()));
  std::partial_sort(found.begin(), end, found.end());
  for (auto at = found.begin(); at != end; ++at) {
    changes.entries.push_back(entry_of(std::get<1>(*at), std::get<2>(*at)));
  }
  return changes;
}

}  // namespace naru::broker
