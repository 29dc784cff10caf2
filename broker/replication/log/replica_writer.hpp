// broker/replication/log/replica_writer.hpp
//
// ReplicaWriter stores what the Raft groups of this node have to save, together with the rows of
// their committed entries. Each write is one atomic batch, and one is in progress at a time, so the
// rows always match the applied index in the log. A write that finds the disk full is repeated.
//
// Parsing, packing and compressing run on other threads if the write is large.
//
// No IO. Used on the replication thread. Owned by ReplicaSet.
#pragma once

#include <bitset>
#include <deque>
#include <vector>

#include "broker/replication/log/disk_pace.hpp"
#include "broker/replication/log/entry_deferral.hpp"
#include "broker/replication/log/log_compactor.hpp"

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
  void tick(bool compacts);

  // Returns true if the write in progress has taken so long that other nodes should lead.
  bool is_stalled() const;
  DiskPace& pace() { return pace_; }
  const DiskPace& pace() const { return pace_; }
  bool is_idle() const;
  void purge(std::function<void()> done) { compactor_.purge(std::move(done)); }

 private:
  struct Part {
    GroupId id = 0;
    std::optional<raft::Index> applied;
    bool has_rows = false;
    std::function<void()> on_chunk;
    std::size_t units = 0;
    TimedEntries entries;  // They outlast the write, even if the log loses them meanwhile.
    RowJob job;
    bool is_readable = true;
  };
  struct Write {
    std::vector<Part> parts;
    Bytes key, block;
    storage::Batch rows;  // Payloads, and the erasure of what is obsolete.
    Instant since;
    std::size_t units = 0;
    bool has_failed = false;
    bool shares_messages = false;
    std::vector<std::size_t> order{};  // From group_by_message(), if it shares messages.
    BlockBatches batches{};
    LogBlock saves{};             // Until they are encoded.
    std::size_t plain_bytes = 0;  // Of the block, before compression.
  };

  Duration waited() const;  // For the write in progress, or 0.
  bool prepare(Part& part, GroupSave& save, EntryBytes& applying);
  void prepare_work(Replica& replica, Part& part);
  void prepare_entries(Replica& replica, Part& part, EntryBytes& applying);
  // Makes the block and the rows of deferred entries, and then submits the write.
  void encode(Write& write, std::size_t bytes);
  void submit(Write& write, bool resumes);

  ReplicationHost& host_;
  const ReplicationSettings& settings_;
  std::deque<Replica>& replicas_;
  std::vector<GroupId> marked_;
  std::bitset<cluster::group_count> is_marked_;
  std::optional<Write> write_;
  EntryDeferral deferral_;
  LogCompactor compactor_;
  DiskPace pace_;
  std::size_t last_units_ = 0;  // Of the previous write; the next is likely to have as many.
  // Set once the write has a chunk with a new payload. Others wait, so that they can borrow it.
  bool stores_payloads_ = false;
  EntryBytes received_;  // The entries admitted since the latest write began.
};

}  // namespace naru::broker
