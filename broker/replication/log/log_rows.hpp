// broker/replication/log/log_rows.hpp
//
// The rows of storage::Family::log, which store format 2 adds.
//
//   key                             value
//   'a' lane                        the recent arrivals that the lane's last snapshot brought
//   'b' number                      a LogBlock; from format 3 on, it can be compressed
//   'd'                             the directory, as the cluster log has applied it
//   'o' lane origin stream 0 rule   a remembered origin, with its offset and its outbox's lane
//   'p' name                        a payload that entries share; from format 3 on
//   't' number                      of a single node; see storage/tables/packing_store.hpp
//   'w'                             empty; the node is a witness
//
// A block holds what all Raft groups saved in one write, so a write costs one row however many
// lanes it touches. A start reads the blocks in order. Blocks are erased from the front only.
//
// Reads through KvStore only.
#pragma once

#include <optional>
#include <vector>

#include "broker/replication/payloads/payload_pool.hpp"
#include "broker/session/state/arrived.hpp"
#include "broker/session/state/lane_state.hpp"
#include "cluster/lanes/directory.hpp"
#include "cluster/raft/group.hpp"
#include "storage/kv/kv_store.hpp"
#include "storage/tables/compression.hpp"

namespace naru::broker {

struct GroupSave {
  cluster::GroupId group = 0;
  cluster::raft::Unsaved raft;
  // The same write holds the state machine's rows up to this index.
  std::optional<cluster::raft::Index> applied;

  template <class Archive>
  void fields(Archive& a) {
    a(group, raft, applied);
  }
};

struct LogBlock {
  std::vector<GroupSave> saves;

  template <class Archive>
  void fields(Archive& a) {
    a(saves);
  }
};

struct OriginRow {
  storage::OriginForgotten origin;
  Bytes stream, rule;
  std::uint64_t offset = 0;
  LaneId owed_by = 0;

  static OriginRow of(const Seen& step);
  Seen seen() const { return {origin_of(origin), stream, rule, offset, owed_by}; }
  Arrived arrived(LaneId lane) const { return {lane, origin_of(origin), stream, rule, offset}; }

  template <class Archive>
  void fields(Archive& a) {
    a(origin, stream, rule, offset, owed_by);
  }
};

// A start finds other arrivals in the journal, but a snapshot omits delivered messages.
struct ArrivalsRow {
  std::vector<OriginRow> arrivals;

  template <class Archive>
  void fields(Archive& a) {
    a(arrivals);
  }
};

inline constexpr BytesView directory_key = "d";
inline constexpr BytesView witness_key = "w";
Bytes encode_block(const LogBlock& block);
// Replaces the row by a compressed one, unless that would not pay.
void compress_block(Bytes& row, storage::Packing packing);
Bytes block_key(std::uint64_t number);
Bytes payload_key(BytesView name);
Bytes arrivals_key(LaneId lane);
Bytes origin_prefix(LaneId lane);
Bytes origin_key(LaneId lane, const OriginRow& row);

struct StoredLogs {
  std::vector<cluster::raft::Stored> groups;  // By GroupId.
  std::uint64_t first_block = 1, next_block = 1;
  std::size_t bytes = 0;  // Of the blocks and payloads.
  bool is_witness = false;
  std::optional<cluster::Directory> directory;
  std::vector<std::pair<LaneId, OriginRow>> origins;
  std::vector<Arrived> arrivals;
  std::shared_ptr<PayloadPool> payloads = std::make_shared<PayloadPool>();
  std::set<Bytes> payload_rows;  // The names of all stored ones.

  // Returns true if the node has never run at the replicated level.
  bool is_new() const { return next_block == first_block; }
};

// Errc::corrupt if a block is missing or cannot be read.
Result<StoredLogs> read_logs(const storage::KvStore& store);

}  // namespace naru::broker
