// broker/replication/log/state_machine.hpp
//
// StateMachine is what a Raft group replicates: a lane, the directory, or nothing on a witness.
//
// Changes take three steps, because memory must never be ahead of the disk:
//
//   prepare...() --> write(), again if the disk was full --> apply(), once the rows are synced
//
// The entries that are given to prepare...() stay valid until apply().
//
// Used on the replication thread. Owned by ReplicaSet.
#pragma once

#include <functional>
#include <memory>
#include <span>
#include <vector>

#include "broker/replication/host/peer_messages.hpp"
#include "storage/base/result.hpp"
#include "storage/kv/commit_unit.hpp"
#include "storage/tables/record_times.hpp"

namespace naru::broker {

// A state machine as of one moment. Used by one thread at a time, and destroyed on the replication
// thread.
class SnapshotSource {
 public:
  virtual ~SnapshotSource() = default;
  // Returns about so many bytes. May read the disk.
  virtual Result<Bytes> read(std::size_t bytes) = 0;
  virtual bool is_at_end() const = 0;
  // From now on, chunks only name the payloads of at least this size that several lanes share.
  virtual void share_payloads(std::size_t /*bytes_min*/) {}
  // Returns the payloads that the last chunk names.
  virtual std::vector<peer::SharedPayload> take_payloads() { return {}; }
};

using TimedEntry = std::pair<cluster::raft::EntryData, StoreMillis>;
using TimedEntries = std::vector<TimedEntry>;

struct RowJob {
  std::function<void()> encode;   // On any thread. It touches only the job's own values.
  std::function<bool()> prepare;  // Afterwards. Has the effect and result of prepare_entry().
};

class StateMachine {
 public:
  virtual ~StateMachine() = default;

  // Offers a committed entry before it is prepared. Returns true if its rows can wait, and the
  // state machine has then reported the commit. REQUIRES: earlier entries are applied or deferred.
  virtual bool defer_entry(const cluster::raft::EntryData& /*data*/) { return false; }
  // Takes the place of prepare_entry() if all entries of a write were deferred.
  virtual RowJob prepare_deferred(std::span<const TimedEntry> /*entries*/) { return {}; }
  // A committed entry, proposed at this time by this node's clock. Returns false if it is
  // malformed.
  virtual bool prepare_entry(BytesView data, StoreMillis proposed_at) = 0;
  // Drops the whole state. Snapshot chunks may follow.
  virtual void prepare_erase() = 0;
  // Returns false if the chunk is malformed.
  virtual bool prepare_chunk(BytesView chunk, const storage::TimeShift& shift) = 0;
  // Appends the units of everything that is prepared.
  virtual void write(std::vector<storage::CommitUnit>& units) const = 0;
  // `outcomes` are those of write()'s units.
  virtual void apply(std::span<const storage::CommitOutcome> outcomes) = 0;

  // A measure of what a change of leader costs.
  virtual std::size_t sessions() const { return 0; }
  // Returns null if this node has no state to give. REQUIRES: nothing is prepared.
  virtual std::shared_ptr<SnapshotSource> open_snapshot() = 0;
  // Reads back the chunks, once all are applied. Nothing may be prepared until `done` is called.
  virtual void load_snapshot(std::function<void(bool is_loaded)> done) = 0;
};

// A witness stores the log and applies it to nothing.
class NoState final : public StateMachine {
 public:
  bool prepare_entry(BytesView, StoreMillis) override { return true; }
  void prepare_erase() override {}
  bool prepare_chunk(BytesView, const storage::TimeShift&) override { return true; }
  void write(std::vector<storage::CommitUnit>&) const override {}
  void apply(std::span<const storage::CommitOutcome>) override {}
  std::shared_ptr<SnapshotSource> open_snapshot() override { return nullptr; }
  void load_snapshot(std::function<void(bool)> done) override { done(true); }
};

}  // namespace naru::broker
