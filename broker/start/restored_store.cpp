// broker/start/restored_store.cpp
#include "broker/start/restored_store.hpp"

#include <utility>

#include "broker/session/leader/command_holds.hpp"
#include "broker/session/leader/record_set.hpp"
#include "broker/session/leader/rollback_holds.hpp"
#include "storage/kv/commit_batch.hpp"
#include "storage/tables/lane_reader.hpp"
#include "storage/tables/meta.hpp"
#include "storage/tables/retained.hpp"
#include "storage/tables/schema.hpp"
#include "storage/tables/stream_packs.hpp"

namespace naru::broker {

using storage::Family;

namespace {

constexpr std::size_t restore_batch_bytes = std::size_t{4} << 20;

SharedBytes shift_message(BytesView message, const storage::TimeShift& shift) {
  storage::Record carrier{{}, storage::Enqueued{std::make_shared<const Bytes>(message), {}, false}};
  storage::shift_times(carrier, shift);
  return std::get<storage::Enqueued>(carrier.body).message;
}

}  // namespace

template <class Visitor>
Result<void> RestoredStore::each_row(const storage::KvStore& from, Family family,
                                     const Visitor& visit) {
  const auto row = storage::scan_unpacked(from, family, {}, {});
  for (; row->valid(); row->next()) {
    if (!visit(row->key(), row->value()))
      return Error{Errc::corrupt, "the backup has a row that this release cannot read"};
    if (batch_.size_bytes() < restore_batch_bytes) continue;
    if (auto written = commit(); !written) return written;
  }
  if (auto status = row->status(); !status) return status;
  return commit();
}

Result<void> RestoredStore::commit() {
  return store_.commit(std::exchange(batch_, {}), storage::Durability::synced);
}

void RestoredStore::write(const storage::Record& record) {
  storage::CommitUnit unit;
  storage::write_record(record, unit);
  batch_.append(unit.rows);
}

Result<void> RestoredStore::take_lanes(const Source& source) {
  lenders_.clear();
  for (const Family family : {Family::session, Family::cursor, Family::inbound, Family::ledger,
                              Family::stream, Family::journal}) {
    auto taken = each_row(source.rows, family, [&](BytesView key, BytesView value) {
      return take_row(source, family, key, value);
    });
    if (!taken) return taken;
  }
  return take_all_retained(source);
}

Result<void> RestoredStore::take_all_retained(const Source& source) {
  return each_row(source.rows, Family::retained, [&](BytesView key, BytesView value) {
    return take_retained(source, key, value);
  });
}

bool RestoredStore::take_row(const Source& source, Family family, BytesView key, BytesView value) {
  if (family == Family::journal) return take_entry(source, value);
  const LaneId lane = ByteReader{key}.u16();
  if (lane >= cluster::lane_count || !source.lanes.test(lane)) return true;
  if (family == Family::inbound) {  // An outbox comes with its journal entry. Its release is empty.
    if (value.empty()) batch_.put(family, key, value);
    return true;
  }
  std::optional<storage::Body> body = storage::body_of_row(family, key, value);
  if (!body) return false;
  storage::Record record{{lane, 0, 0}, std::move(*body)};
  storage::shift_times(record, source.shift);
  write(record);
  return true;
}

bool RestoredStore::take_entry(const Source& source, BytesView value) {
  storage::JournalEntry entry;
  if (!storage::decode_journal_entry(value, entry)) return false;
  storage::CommitUnit unit;
  for (storage::JournalPart& part : entry.parts) {
    if (part.head.lane >= cluster::lane_count || !source.lanes.test(part.head.lane)) continue;
    storage::Record record{part.head,
                           storage::Enqueued{nullptr, std::move(part.references),
                                             part.kind == storage::PartKind::enqueued_once}};
    if (part.kind == storage::PartKind::outbox) {
      const auto stored = source.rows.get(
          Family::inbound,
          storage::outbox_key(part.head.lane,
                              cluster::LanePosition{part.head.term, part.head.index}.packed()));
      if (!stored) return false;
      const Bytes row = stored->value_or("");
      if (row.empty()) continue;  // It was published.
      ByteReader in{row};
      in.u64();
      storage::OutboxRow outbox;
      if (!in.ok() || !storage::decode_outbox(in.rest(), outbox)) return false;
      record.body = storage::outbox_body(std::move(outbox), nullptr);
      storage::shift_times(record, source.shift);
    }
    storage::write_record(record, unit);
  }
  if (unit.parts.empty()) return true;
  unit.message = shift_message(entry.message, source.shift);
  if (const auto known = lenders_.find(entry.lender); known != lenders_.end()) {
    unit.lender = known->second;
  } else if (entry.lender != 0) {  // The lender's lane may come from another node's store.
    const auto whole = storage::read_journal_message(source.rows, value);
    if (!whole) return false;
    if (!*whole) return true;  // It was delivered.
    unit.message = shift_message((*whole)->encoded(), source.shift);
    lenders_[entry.lender] = next_entry_;
  }
  storage::CommitBatch numbered;
  numbered.add(unit, 0);
  batch_.append(numbered.encode(next_entry_++));
  return true;
}

bool RestoredStore::take_retained(const Source& source, BytesView topic, BytesView value) {
  storage::RetainedRow row = storage::read_retained(value);
  const auto known = store_.get(Family::retained, topic);
  if (!known || (!row.message && !row.is_clear)) return false;
  const Bytes current = known->value_or("");
  if (!current.empty() && storage::read_retained(current).version >= row.version) return true;
  if (row.message)
    row.message = storage::Message::decode(*shift_message(row.message->encoded(), source.shift));
  storage::write_retained(batch_, topic, row.version, row.message, true);
  return true;
}

Result<std::uint64_t> RestoredStore::hold_campaigns() {
  std::uint64_t count = 0;
  const auto step = each_row(store_, Family::stream, [&](BytesView key, BytesView value) {
    const LaneId lane = ByteReader{key}.u16();
    if (lane != cluster::lane_of(RecordSet::key)) return true;
    std::optional<storage::Body> body = storage::body_of_row(Family::stream, key, value);
    auto* const row = body ? std::get_if<storage::ConsumerPut>(&*body) : nullptr;
    if (row == nullptr) return true;
    const auto stored = storage::parse_record_row(row->stream, row->consumer, row->cursor);
    auto held = stored ? hold_campaign(*stored) : std::nullopt;
    if (!held) return true;
    write({{lane, 0, 0}, std::move(*held)});
    ++count;
    return true;
  });
  if (!step) return step.error();
  return count;
}

Result<std::uint64_t> RestoredStore::hold_open_commands(WallMillis backup_at) {
  const Result<std::uint64_t> campaigns = hold_campaigns();
  if (!campaigns) return campaigns.error();
  std::uint64_t count = *campaigns;
  const auto step = each_row(store_, Family::ledger, [&](BytesView key, BytesView value) {
    CommandRow command;
    if (!storage::decode_command(value, command) || command.steps.empty()) return false;
    if (has_ended(state_of(command))) return true;
    write({{ByteReader{key}.u16(), 0, 0}, CommandHolds::record_of_hold(command, backup_at)});
    ++count;
    return true;
  });

  if (!step) return step.error();
  return count;
}

Result<std::uint64_t> hold_commands_of_node(storage::KvStore& store, WallMillis backup_at) {
  auto node = storage::next_incarnation(store, 0);
  if (!node) return node.error();
  node->raise_format(stored_since::command_holds);
  RestoredStore restored{store};
  restored.put_meta(storage::node_key, storage::encode_row(*node));
  return restored.hold_open_commands(backup_at);
}

}  // namespace naru::broker
