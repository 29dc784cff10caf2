// broker/replication/snapshot/lane_snapshot.hpp
//
// LaneSnapshot reads a lane as the records that recreate it on another node. Its iterators see the
// store as of its construction. The journal is read later, entry by entry, so the owner must keep
// those entries until the snapshot is destroyed.
//
// Reads through KvStore only. The store must outlive it. Bounded by 8 bytes for each queued
// message.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "broker/replication/log/log_rows.hpp"
#include "broker/replication/log/state_machine.hpp"
#include "broker/session/state/arrived.hpp"
#include "storage/base/blocks.hpp"

namespace naru::broker {

struct LaneChunk {
  std::vector<OriginRow> origins;
  std::vector<OriginRow> arrivals;  // See RecentArrivals.
  Blocks records;                   // Each encoded. Sessions come before their messages.

  template <class Archive>
  void fields(Archive& a) {
    a(origins, arrivals, records);
  }
};

class LaneSnapshot final : public SnapshotSource {
 public:
  // REQUIRES: the store holds exactly this state of the lane.
  LaneSnapshot(const storage::KvStore& store, const LaneState& lane,
               const std::vector<Arrived>& arrivals, bool with_streams);

  Result<Bytes> read(std::size_t bytes) override;
  bool is_at_end() const override { return rows_.empty() && next_entry_ == entries_.size(); }
  void share_payloads(std::size_t bytes_min) override { shared_min_ = bytes_min; }
  std::vector<peer::SharedPayload> take_payloads() override { return std::exchange(payloads_, {}); }
  // Returns 0 if it needs none.
  std::uint64_t oldest_journal_number() const { return entries_.empty() ? 0 : entries_.front(); }

 private:
  struct Rows {
    storage::Family family;
    std::unique_ptr<storage::KvIterator> iterator;
  };

  Result<void> read_row(LaneChunk& chunk);
  Result<void> read_journal_entry(LaneChunk& chunk);
  Error unreadable() const;

  const storage::KvStore& store_;
  const LaneId lane_;
  std::vector<OriginRow> origins_, arrivals_;
  std::deque<Rows> rows_;
  std::vector<std::uint64_t> entries_;  // Of the journal, ascending.
  std::size_t next_entry_ = 0;
  std::size_t shared_min_ = SIZE_MAX;
  std::vector<peer::SharedPayload> payloads_;  // Of the last chunk.
  std::size_t payload_bytes_ = 0;
  std::map<std::uint64_t, storage::OutboxRow> outboxes_;  // By id.
};

}  // namespace naru::broker
