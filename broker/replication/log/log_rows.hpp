// broker/replication/log/log_rows.hpp
//
// The rows of storage::Family::log, which store format 2 adds.
//
//   key                             value
//   'a' lane                        the recent arrivals that the lane's last snapshot brought
//   'b' number                      a LogBlock; from format 3 on, it can be compressed, and from
//                                   format 4 on, BlockBatches can precede it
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

#include "broker/replication/host/entry_batches.hpp"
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

// The batches that a block stores as they were sent. Their entries have no data in the LogBlock.
struct BlockBatches {
  struct Use {
    std::size_t save = 0, entry = 0;  // Places in the LogBlock.
    BatchSlice slice;

    template <class Archive>
    void fields(Archive& a) {
      a(save, entry, slice);
    }
  };
  std::vector<SharedBytes> packed;
  std::vector<Use> uses;
  std::size_t plain_bytes = 0;  // Not stored.

  template <class Archive>
  void fields(Archive& a) {
    a(packed, uses);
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
void compress_block(Bytes& row);
// Takes the compressed batches of which the block has every entry. The others would store entries
// that the log does not have, and that an erasure may have removed. No batch can be taken twice.
BlockBatches take_batches(LogBlock& block);
// Puts them in front of the row, unless there are none.
void add_batches(const BlockBatches& batches, Bytes& row);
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
