// broker/backup/replayed_store.hpp
//
// ReplayedStore writes replayed decisions into a store that a restore is making: records, the
// node's copy of the definitions, and cancellations. It leaves each erasure to the running broker,
// as a record of pending_erasure_kind.
//
// Uses the store through KvStore only, on one thread. The store has no Raft logs, and must outlive
// it. Keeps the broker's own records in memory.
#pragma once

#include <map>
#include <set>

#include "broker/backup/decision.hpp"
#include "storage/kv/kv_store.hpp"
#include "storage/tables/records.hpp"

namespace naru::broker {

class ReplayedStore {
 public:
  using Records = std::map<Bytes, Bytes, std::less<>>;  // By KIND/NAME. Empty if it is deleted.

  explicit ReplayedStore(storage::KvStore& store) : store_(store) {}

  Result<void> load();  // Call it first.
  // The backup's version of the record set, and the run that was the latest then.
  std::uint64_t newest() const { return newest_; }
  std::uint64_t run() const { return run_; }
  // Returns false for a member of an unreplicated cluster in which another member has it.
  bool has_record_set() const { return newest_ != 0; }

  const Records& records() const { return records_; }
  BytesView value_of(BytesView key) const;
  // An empty value deletes the record. It invalidates no iterator of records().
  void set(const Bytes& key, const Bytes& value);
  void add_decision(const Bytes& name, Decision decision);

  // Syncs everything, and returns the number of changed records and decisions. The record set
  // continues well above `known_version`.
  Result<std::uint64_t> commit(std::uint64_t known_version);

 private:
  void cancel_campaigns();
  Result<void> cancel_commands();
  Result<void> write_records(std::uint64_t version);
  Result<void> write(std::uint16_t lane, storage::Body body);

  storage::KvStore& store_;
  storage::Batch batch_;
  Records records_;  // The broker's own, and the campaigns.
  std::set<Bytes> changed_;
  std::map<Bytes, Decision> decisions_;
  std::uint64_t newest_ = 0, run_ = 0;
  std::uint64_t count_ = 0;  // Of all records, also of those that are not loaded.
};

}  // namespace naru::broker
