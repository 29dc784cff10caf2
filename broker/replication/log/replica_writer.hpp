// broker/replication/log/replica_writer.hpp
//
// ReplicaWriter stores what the Raft groups of this node have to save, together with the rows of
// their committed entries. Each write is one atomic batch, and one is in progress at a time, so the
// rows always match the applied index in the log. A write that finds the disk full is repeated.
//
// The rows of telemetry are deferred for up to a second. Its entries are synced in the log, which
// is cut only up to the applied index, so a restart applies them again. Parsing, packing and
// compressing run on other threads if the write is large.
//
// It also bounds the logs. Entries stay in memory until every replica has them or the budget is
// used up. When most of the stored blocks are obsolete, it stores what remains anew and erases
// them.
//
// No IO. Used on the replication thread. Owned by ReplicaSet.
#pragma once

#include <bitset>
#include <deque>
#include <vector>

#include "broker/replication/log/log_rows.hpp"
#include "broker/replication/log/payload_writes.hpp"
#include "broker/replication/log/replica.hpp"

namespace naru::broker {

class ReplicaWriter {
 public:
  ReplicaWriter(ReplicationHost& host, const ReplicationSettings& settings,
                std::deque<Replica>& replicas, const StoredLogs& logs);

  // The group may have something to write.
  void mark(GroupId id);
  // Returns false if too many received entries wait for the write in progress. The caller then
  // ignores the Append, even a heartbeat, which would make its leader resend the entries at once.
  bool admit(const raft::Append& append);
  // Starts a write, unless one is in progress or nothing is due.
  void write();
  // Returns the groups whose write is complete; none if it has failed.
  std::vector<GroupId> on_outcomes(const std::vector<storage::CommitOutcome>& outcomes);
  // Repeats a failed write and compacts the logs. Call several times a second.
  void tick();

  // Returns how long the write in progress has taken, or 0.
  Duration waited() const;
  bool is_idle() const;
  // It needs format version 3.
  void compress_blocks() { blocks_.are_compressed = true; }
  // Removes the entries that are applied by now from the stored logs, and then calls `done`. A
  // follower that still lacks them after a few seconds needs a snapshot.
  void purge(std::function<void()> done);

 private:
  struct Part {
    GroupId id = 0;
    std::optional<raft::Index> applied;
    bool has_rows = false;
    std::function<void()> on_chunk;
    std::size_t units = 0;
    // The data and times of entries that encode_part() prepares, and the units that it makes of
    // them.
    std::vector<std::pair<SharedBytes, StoreMillis>> deferred;
    std::vector<storage::CommitUnit> encoded;
    bool is_readable = true;
  };
  struct StoredBlocks {
    std::uint64_t first = 0, next = 0;
    std::size_t bytes = 0;  // Before compression.
    bool are_compressed = false;
  };
  struct Deferring {
    std::size_t ticks = 0;
    bool is_busy = false;  // Set if an entry was deferred since the last tick.
  };
  struct Purge {
    enum class Stage : std::uint8_t { cutting, cut, writing };
    std::function<void()> done;
    std::vector<raft::Index> through;  // By GroupId.
    Instant since;
    Stage stage = Stage::cutting;
  };
  struct Write {
    std::vector<Part> parts;
    Bytes block;          // Its number is the last one given.
    storage::Batch rows;  // Payloads, and the erasure of what is obsolete.
    Instant since;
    std::size_t units = 0;
    bool has_failed = false;
    bool shares_messages = false;
    std::vector<std::size_t> order{};  // From group_by_message(), if it shares messages.
    LogBlock saves{};                  // Until they are encoded.
    std::size_t plain_bytes = 0;       // Of the block, before compression.
  };

  void defer_entries(Replica& replica);
  void age_deferred();
  bool prepare(Part& part, GroupSave& save, EntryBytes& applying);
  void prepare_work(Replica& replica, Part& part);
  void prepare_entries(Replica& replica, Part& part, EntryBytes& applying);
  bool is_checkpoint_due() const;
  void add_checkpoint(LogBlock& block);
  // Makes the block and the rows of deferred entries, and then submits the write.
  void encode(Write& write, std::size_t bytes);
  void encode_part(Part& part) const;
  void submit(Write& write, bool resumes);
  void compact();
  void cut_logs(Purge& purge);
  // Compacts the longest logs, each up to its `limit`, until all logs together have `bytes`.
  void cut_longest_logs(std::size_t bytes, raft::Index (raft::Group::*limit)() const);

  ReplicationHost& host_;
  const ReplicationSettings& settings_;
  std::deque<Replica>& replicas_;
  std::vector<GroupId> marked_;
  std::bitset<cluster::group_count> is_marked_;
  std::optional<Write> write_;
  StoredBlocks blocks_;
  Deferring deferring_;
  std::optional<Purge> purge_;
  std::size_t last_units_ = 0;  // Of the previous write; the next is likely to have as many.
  std::size_t log_bytes_ = 0;   // Of the entries and payloads in memory, as of the last tick.
  // Set once the write has a chunk with a new payload. Others wait, so that they can borrow it.
  bool stores_payloads_ = false;
  PayloadRows payloads_;
  EntryBytes received_;  // The entries admitted since the latest write began.
};

}  // namespace naru::broker
