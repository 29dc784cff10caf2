// broker/replication/log/log_compactor.hpp
//
// LogCompactor bounds the Raft logs of a node. Entries stay in memory until every replica has them
// or the budget is used up. A checkpoint stores the state of every group, and erases the oldest
// blocks once no log has their entries. Only if a few entries keep many blocks, as when a follower
// is down, does it write those entries again.
//
// No IO. Used on the replication thread. Owned by ReplicaWriter.
#pragma once

#include <deque>

#include "broker/replication/log/payload_writes.hpp"
#include "broker/replication/log/replica.hpp"

namespace naru::broker {

class LogCompactor {
 public:
  LogCompactor(ReplicationHost& host, const ReplicationSettings& settings,
               std::deque<Replica>& replicas, const StoredLogs& logs)
      : host_(host),
        settings_(settings),
        replicas_(replicas),
        blocks_{logs.first_block, logs.next_block, logs.bytes},
        payloads_(logs) {}

  // Returns true if a block must be written even without new entries.
  bool needs_block() const { return purge_ && purge_->stage == Purge::Stage::cut; }
  // Returns the block's key, and adds the rows that go with it. May turn it into a checkpoint.
  Bytes add_block(LogBlock& block, storage::Batch& rows);
  void on_block_written(std::size_t plain_bytes);
  void tick();
  // Removes the entries that are applied by now from the stored logs, and then calls `done`. A
  // follower that still lacks them after a few seconds needs a snapshot.
  void purge(std::function<void()> done);

 private:
  struct StoredBlocks {
    std::uint64_t first = 0, next = 0;
    std::size_t bytes = 0;          // Before compression.
    std::size_t segment_bytes = 0;  // The part of them that is in `segments_`.
  };
  // Consecutive blocks that are erased together.
  struct Segment {
    std::uint64_t end = 0;
    std::size_t bytes = 0;
    std::vector<raft::Index> last_entries{};  // By GroupId. It has no later ones.
  };
  struct Purge {
    enum class Stage : std::uint8_t { cutting, cut, writing };
    std::function<void()> done;
    std::vector<raft::Index> through;  // By GroupId.
    Instant since;
    Stage stage = Stage::cutting;
  };

  bool is_rewrite_due() const;
  void end_segment();
  bool is_obsolete(const Segment& segment) const;
  void add_checkpoint(LogBlock& block, bool rewrites, storage::Batch& rows);
  void compact();
  void cut_logs(Purge& purge);
  // Compacts the longest logs, each up to its `limit`, until all logs together have `bytes`.
  void cut_longest_logs(std::size_t bytes, raft::Index (raft::Group::*limit)() const);

  ReplicationHost& host_;
  const ReplicationSettings& settings_;
  std::deque<Replica>& replicas_;
  StoredBlocks blocks_;
  std::deque<Segment> segments_;
  PayloadRows payloads_;
  std::optional<Purge> purge_;
  std::uint64_t ticks_ = 0;
  std::size_t log_bytes_ = 0;  // Of the entries and payloads in memory, as of the last tick.
};

}  // namespace naru::broker
