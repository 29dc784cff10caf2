// broker/replication/log/log_rows.cpp
#include "broker/replication/log/log_rows.hpp"

#include "storage/tables/compression.hpp"
#include "storage/tables/packing_store.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {
namespace {

Error damaged_log(const std::string& what) {
  return {Errc::corrupt, "the replication log is damaged: " + what};
}

bool read_block(std::uint64_t number, BytesView value, StoredLogs& logs) {
  if (logs.is_new()) logs.first_block = logs.next_block = number;
  Bytes plain;
  if (const auto packing = storage::packing_of_row(value); packing != storage::Packing::none) {
    plain = unpack_bytes(packing, value.substr(1)).value_or(Bytes{});
    value = plain;
  }
  LogBlock block;
  if (number != logs.next_block++ || !storage::decode_row(value, block)) return false;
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
    bytes += sizeof save;
    for (const cluster::raft::Entry& entry : save.raft.entries) bytes += entry.bytes();
  }
  Bytes row = storage::encode_row(LogBlock{});
  row.resize(1);  // The row's version.
  row.reserve(bytes);
  encode_fields(block, row);
  return row;
}

void compress_block(Bytes& row, storage::Packing packing) {
  constexpr std::size_t page_bytes = 4'096;  // A sync writes at least this much.
  if (row.size() < page_bytes || row.size() > storage::compressible_bytes_max) return;
  if (packing == storage::Packing::none) return;
  Bytes compressed{static_cast<char>(packing)};
  append_packed(packing, row, compressed);
  if (compressed.size() < row.size()) row = std::move(compressed);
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
