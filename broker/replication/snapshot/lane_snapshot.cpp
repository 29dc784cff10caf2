// broker/replication/snapshot/lane_snapshot.cpp
#include "broker/replication/snapshot/lane_snapshot.hpp"

#include <algorithm>
#include <utility>

#include "broker/replication/payloads/payload_pool.hpp"
#include "storage/tables/journal.hpp"
#include "storage/tables/lane_reader.hpp"
#include "storage/tables/lane_rows.hpp"
#include "storage/tables/schema.hpp"
#include "storage/tables/stream_packs.hpp"

namespace naru::broker {

using storage::Family;

LaneSnapshot::LaneSnapshot(const storage::KvStore& store, const LaneState& lane,
                           const std::vector<Arrived>& arrivals, bool with_streams)
    : store_(store), lane_(lane.lane()) {
  const Bytes prefix = storage::lane_prefix(lane_);
  for (const Family family : {Family::session, Family::cursor, Family::ledger, Family::stream}) {
    const bool skips = family == Family::stream && !with_streams;  // Device rows are not a stream.
    const Bytes from =
        skips ? storage::consumer_key(lane_, storage::device_rows_stream, {}) : prefix;
    rows_.push_back(
        {family, storage::scan_unpacked(store, family, from, storage::end_of_prefix(from))});
  }
  for (const Seen& step : lane.seen()) origins_.push_back(OriginRow::of(step));
  for (const Arrived& each : arrivals) {
    arrivals_.push_back(OriginRow::of({each.origin, each.stream, each.rule, each.offset, 0}));
  }
  for (const auto& [client_id, client] : lane.clients()) {
    if (!client.session) continue;
    const SessionQueue& queue = client.session->queue;
    for (std::uint64_t number = queue.acked_through() + 1; number <= queue.last(); ++number) {
      const std::uint64_t entry = queue.at(number).journal_number;
      if (entry != 0) entries_.push_back(entry);
    }
  }
  for (const auto& [id, outbox] : lane.outboxes()) {
    outboxes_[id] = outbox.row;
    entries_.push_back(outbox.journal_number);
  }
  std::ranges::sort(entries_);
  entries_.erase(std::unique(entries_.begin(), entries_.end()), entries_.end());
}

Error LaneSnapshot::unreadable() const {
  return {Errc::corrupt, "lane " + std::to_string(lane_) + " has a missing or unreadable row"};
}

Result<Bytes> LaneSnapshot::read(std::size_t bytes) {
  LaneChunk chunk{std::exchange(origins_, {}), std::exchange(arrivals_, {}), {}};
  payload_bytes_ = 0;
  while (!is_at_end() && chunk.records.bytes().size() + payload_bytes_ < bytes) {
    const auto done = rows_.empty() ? read_journal_entry(chunk) : read_row(chunk);
    if (!done) return done.error();
  }
  Bytes encoded;
  encode_fields(chunk, encoded);
  return encoded;
}

Result<void> LaneSnapshot::read_row(LaneChunk& chunk) {
  storage::KvIterator& row = *rows_.front().iterator;
  if (!row.valid()) {
    auto status = row.status();
    rows_.pop_front();
    return status;
  }
  auto body = storage::body_of_row(rows_.front().family, row.key(), row.value());
  if (!body) return unreadable();
  chunk.records.add(storage::encode_record({{lane_, 0, 0}, std::move(*body)}));
  row.next();
  return {};
}

Result<void> LaneSnapshot::read_journal_entry(LaneChunk& chunk) {
  const auto row = store_.get(Family::journal, storage::journal_key(entries_[next_entry_++]));
  if (!row) return row.error();
  const std::optional<Bytes>& value = *row;
  storage::JournalEntry entry;
  if (!value || !storage::decode_journal_entry(*value, entry)) return unreadable();
  const auto whole = storage::read_journal_message(store_, *value);
  if (!whole) return whole.error();
  if (!*whole) return unreadable();
  const storage::MessageView& view = (*whole)->view();
  const SharedBytes message = storage::Message::encoded_of(*whole);
  const bool is_shared =
      view.payload.size() >= shared_min_ && (entry.lender != 0 || entry.parts.size() > 1);
  for (storage::JournalPart& part : entry.parts) {
    if (part.head.lane != lane_) continue;
    if (is_shared && part.kind != storage::PartKind::outbox) {
      payloads_.push_back({payload_name(view), Bytes{view.payload}});
      payload_bytes_ += view.payload.size();
      const Bytes record =
          storage::encode_record({part.head, storage::Enqueued{(*whole)->without_payload(),
                                                               std::move(part.references), false}});
      chunk.records.add(NamingRecord{payloads_.back().name, record}.encode());
      continue;
    }
    storage::Body body = storage::Enqueued{message, std::move(part.references), false};
    if (part.kind == storage::PartKind::outbox) {
      const auto open =
          outboxes_.find(cluster::LanePosition{part.head.term, part.head.index}.packed());
      if (open == outboxes_.end()) continue;
      body = storage::outbox_body(open->second, message);
    }
    chunk.records.add(storage::encode_record({part.head, std::move(body)}));
  }
  return {};
}

}  // namespace naru::broker
