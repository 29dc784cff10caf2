// broker/replication/log/log_rows.cpp
#include "broker/replication/log/log_rows.hpp"

#include <map>

#include "storage/tables/compression.hpp"
#include "storage/tables/packing_store.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {
namespace {

Error damaged_log(const std::string& what) {
  return {Errc::corrupt, "the replication log is damaged: " + what};
}

constexpr char batches_tag = 4;  // After the values of storage::Packing.

bool restore_entries(const BlockBatches& stored, LogBlock& block, StoredLogs& logs) {
  std::vector<SharedBatch> batches;
  for (const SharedBytes& each : stored.packed) {
    if (!batches.emplace_back(unpack_batch(each))) return false;
    batches.back()->packed = nullptr;
    logs.bytes += batches.back()->plain.size();
  }
  for (const auto& [save, entry, slice] : stored.uses) {
    if (save >= block.saves.size() || entry >= block.saves[save].raft.entries.size()) return false;
    cluster::raft::EntryData& data = block.saves[save].raft.entries[entry].data;
    data = slice.in(batches);
    if (!data) return false;
    data.detach();  // Most entries are dropped by a later block, and the rest would keep them all.
  }
  return true;
}

bool read_block(std::uint64_t number, BytesView value, StoredLogs& logs) {
  if (logs.is_new()) logs.first_block = logs.next_block = number;
  BlockBatches batches;
  if (value.starts_with(batches_tag)) {
    ByteReader in{value.substr(1)};
    if (!decode_fields(in.bytes(in.u32()), batches) || !in.ok()) return false;
    value = in.rest();
  }
  Bytes plain;
  if (const auto packing = storage::packing_of_row(value); packing != storage::Packing::none) {
    plain = unpack_bytes(packing, value.substr(1)).value_or(Bytes{});
    value = plain;
  }
  LogBlock block;
  if (number != logs.next_block++ || !storage::decode_row(value, block)) return false;
  if (!restore_entries(batches, block, logs)) return false;
  logs.bytes += value.size();
  for (GroupSave& save : block.saves) {
    if (save.group >= cluster::group_count) return false;
    cluster::raft::Stored& stored = logs.groups[save.group];
    cluster::raft::restore(stored, std::move(save.raft));
    stored.applied = save.applied.value_or(stored.applied);
  }
  return true;
}

bool read_log_row(BytesView key, BytesView value, StoredLogs& logs,
                  std::vector<PayloadRef>& payloads) {
  if (key == directory_key) return cluster::decode_directory(value, logs.directory.emplace());
  if (key == witness_key) return logs.is_witness = true;
  ByteReader in{key};
  const std::uint8_t tag = in.u8();
  if (tag == storage::tail_block_tag) return true;
  if (tag == 'b') {
    const std::uint64_t number = in.u64();
    return in.done() && read_block(number, value, logs);
  }
  if (tag == 'p') {
    const auto bytes = std::make_shared<const Bytes>(value);
    payloads.push_back(
        logs.payloads->add(*logs.payload_rows.emplace(in.rest()).first, *bytes, bytes));
    logs.bytes += value.size();
    return true;
  }
  if (tag == 'a') {
    const LaneId lane = in.u16();
    ArrivalsRow row;
    if (!in.done() || lane >= cluster::lane_count || !storage::decode_row(value, row)) return false;
    for (const OriginRow& each : row.arrivals) logs.arrivals.push_back(each.arrived(lane));
    return true;
  }
  auto& [lane, row] = logs.origins.emplace_back(in.u16(), OriginRow{});
  return tag == 'o' && in.ok() && lane < cluster::lane_count && storage::decode_row(value, row);
}

bool is_consistent(const cluster::raft::Stored& stored) {
  const cluster::raft::Index base = stored.state.base.index;
  if (!stored.entries.empty() && stored.first != base + 1) return false;
  return !stored.state.is_complete ||
         (stored.applied >= base && stored.applied <= base + stored.entries.size());
}

}  // namespace

OriginRow OriginRow::of(const Seen& step) {
  const storage::Origin& from = step.origin;
  return {{from.node, from.incarnation, from.shard, from.number},
          step.stream,
          step.rule,
          step.offset,
          step.owed_by};
}

// As storage::encode_row(), in a buffer that does not have to grow.
Bytes encode_block(const LogBlock& block) {
  std::size_t bytes = 0;
  for (const GroupSave& save : block.saves) {
    bytes += sizeof(cluster::raft::State);
    for (const cluster::raft::Entry& entry : save.raft.entries) bytes += entry.bytes();
  }
  Bytes row = storage::encode_row(LogBlock{});
  row.resize(1);  // The row's version.
  row.reserve(bytes);
  encode_fields(block, row);
  return row;
}

void compress_block(Bytes& row) {
  constexpr std::size_t page_bytes = 4'096;  // A sync writes at least this much.
  if (row.size() < page_bytes || row.size() > storage::compressible_bytes_max) return;
  Bytes compressed{static_cast<char>(storage::Packing::zstd)};
  storage::append_zstd(row, compressed);
  if (compressed.size() < row.size()) row = std::move(compressed);
}

BlockBatches take_batches(LogBlock& block) {
  struct Found {
    SharedBytes packed;
    std::size_t missing_bytes = 0;
    std::optional<std::size_t> place{};
  };
  std::map<const cluster::raft::EntryBatch*, Found> found;
  for (const GroupSave& save : block.saves) {
    for (const cluster::raft::Entry& entry : save.raft.entries) {
      const cluster::raft::EntryBatch* const batch = entry.data.batch();
      if (batch == nullptr) continue;
      if (batch->packed) found[batch] = {std::exchange(batch->packed, {}), batch->plain.size()};
      if (const auto at = found.find(batch); at != found.end())
        at->second.missing_bytes -= entry.data->size();
    }
  }
  std::erase_if(found, [](const auto& each) {
    return each.second.missing_bytes != 0 ||
           storage::packing_of_row(*each.second.packed) == storage::Packing::none;
  });
  BlockBatches taken;
  if (found.empty()) return taken;
  taken.uses.reserve(block.saves.size());
  for (std::size_t save = 0; save < block.saves.size(); ++save) {
    cluster::raft::Entries& entries = block.saves[save].raft.entries;
    for (std::size_t entry = 0; entry < entries.size(); ++entry) {
      cluster::raft::EntryData& data = entries[entry].data;
      const auto at = found.find(data.batch());
      if (at == found.end()) continue;
      auto& [packed, missing_bytes, place] = at->second;
      if (!place) {
        place = taken.packed.size();
        taken.packed.push_back(packed);
      }
      taken.uses.push_back({save, entry, {*place, data.offset(), data->size()}});
      taken.plain_bytes += data->size();
      data = nullptr;
    }
  }
  return taken;
}

void add_batches(const BlockBatches& batches, Bytes& row) {
  if (batches.packed.empty()) return;
  constexpr std::size_t head_bytes = 1 + sizeof(std::uint32_t), use_bytes = 12;
  std::size_t bytes = head_bytes + batches.uses.size() * use_bytes + row.size();
  for (const SharedBytes& each : batches.packed) bytes += ByteWriter::leb_bytes_max + each->size();
  Bytes whole(head_bytes, '\0');
  whole.reserve(bytes);
  encode_fields(batches, whole);
  Bytes head{batches_tag};
  ByteWriter{head}.u32(static_cast<std::uint32_t>(whole.size() - head_bytes));
  row = std::move(whole.replace(0, head_bytes, head).append(row));
}

Bytes block_key(std::uint64_t number) {
  Bytes key{'b'};
  ByteWriter{key}.u64(number);
  return key;
}

Bytes payload_key(BytesView name) { return Bytes{'p'}.append(name); }

Bytes arrivals_key(LaneId lane) { return 'a' + storage::lane_prefix(lane); }

Bytes origin_prefix(LaneId lane) { return 'o' + storage::lane_prefix(lane); }

Bytes origin_key(LaneId lane, const OriginRow& row) {
  Bytes key = origin_prefix(lane);
  encode_fields(row.origin, key);
  return key + name_in(row.stream, row.rule);
}

Result<StoredLogs> read_logs(const storage::KvStore& store) {
  StoredLogs logs;
  logs.groups.resize(cluster::group_count);
  std::vector<PayloadRef> payloads;  // Until the entries refer to them.
  const auto rows = store.scan(storage::Family::log, {}, {});
  for (; rows->valid(); rows->next()) {
    if (!read_log_row(rows->key(), rows->value(), logs, payloads)) {
      return damaged_log("a row is missing or unreadable near block " +
                         std::to_string(logs.next_block - 1));
    }
  }
  if (const auto status = rows->status(); !status) return status.error();
  for (cluster::GroupId id = 0; id < cluster::group_count; ++id) {
    if (!is_consistent(logs.groups[id])) {
      return damaged_log("group " + std::to_string(id) + " lacks entries");
    }
  }
  std::set<Bytes> missing;
  for (LaneId lane = 0; lane < cluster::lane_count; ++lane) {
    for (cluster::raft::Entry& entry : logs.groups[lane].entries) {
      if (entry.data) entry.attachment = logs.payloads->attach(*entry.data, missing);
    }
  }
  if (!missing.empty()) return damaged_log("a payload is missing");
  return logs;
}

}  // namespace naru::broker
