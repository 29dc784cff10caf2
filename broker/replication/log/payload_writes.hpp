// broker/replication/log/payload_writes.hpp
//
// How ReplicaWriter stores the payloads that lanes share: once in the log, and once in the journal
// for all the lanes of one write.
//
// No IO. Used on the replication thread.
#pragma once

#include <set>
#include <utility>
#include <vector>

#include "broker/replication/log/log_rows.hpp"
#include "storage/kv/commit_unit.hpp"

namespace naru::broker {

// Adds up the sizes of entries, and counts each payload once.
class EntryBytes {
 public:
  void add(const cluster::raft::Entry& entry);
  // Returns true if the entry has payloads, and all are counted already.
  bool covers(const cluster::raft::Entry& entry) const;
  bool has_payloads() const { return !payloads_.empty(); }
  std::size_t total() const { return total_; }

 private:
  std::set<Bytes> payloads_;
  std::size_t total_ = 0;
};

class PayloadRows {
 public:
  explicit PayloadRows(const StoredLogs& logs) : pool_(logs.payloads), stored_(logs.payload_rows) {}

  // Adds the rows that the block's entries need. Returns the size of the new payloads.
  std::size_t write(const LogBlock& block, storage::Batch& rows);
  void erase_others(const std::set<Bytes>& needed, storage::Batch& rows);
  std::size_t bytes_in_memory() const { return pool_->bytes(); }

 private:
  std::shared_ptr<const PayloadPool> pool_;
  std::set<Bytes> stored_;
};

// Reorders the units so that those with the same message are adjacent, which storage::CommitBatch
// needs to give them one journal entry. `counts` divides the units into lanes, and each lane keeps
// its order. Returns the former position of each unit.
std::vector<std::size_t> group_by_message(std::vector<storage::CommitUnit>& units,
                                          const std::vector<std::size_t>& counts);

}  // namespace naru::broker
