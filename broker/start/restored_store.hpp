// broker/start/restored_store.hpp
//
// RestoredStore writes a store that a restore is making, while no node runs on it. It takes lanes
// from the stores of a cluster's members, and marks the open commands as held.
//
// Uses the stores through KvStore only, on one thread. The store must outlive it. Memory is bounded
// by one batch and one journal entry.
#pragma once

#include <bitset>
#include <map>

#include "cluster/lanes/lane_id.hpp"
#include "storage/kv/kv_store.hpp"
#include "storage/tables/journal.hpp"
#include "storage/tables/record_times.hpp"

namespace naru::broker {

class RestoredStore {
 public:
  // A member's store, the lanes to take from it, and the conversion of its store time.
  struct Source {
    const storage::KvStore& rows;
    std::bitset<cluster::lane_count> lanes;
    storage::TimeShift shift;
  };

  explicit RestoredStore(storage::KvStore& store) : store_(store) {}

  // Also takes the retained messages that are newer than those it has.
  Result<void> take_lanes(const Source& source);
  Result<void> take_all_retained(const Source& source);
  void put_meta(BytesView key, BytesView value) { batch_.put(storage::Family::meta, key, value); }
  Result<void> commit();  // Syncs everything.
  // Holds unfinished campaigns too. Syncs everything, and returns the number of both.
  Result<std::uint64_t> hold_open_commands(WallMillis backup_at);

 private:
  // visit(key, value) returns false if it cannot read the row.
  template <class Visitor>
  Result<void> each_row(const storage::KvStore& from, storage::Family family, const Visitor& visit);
  bool take_row(const Source& source, storage::Family family, BytesView key, BytesView value);
  bool take_entry(const Source& source, BytesView value);
  bool take_retained(const Source& source, BytesView topic, BytesView value);
  Result<std::uint64_t> hold_campaigns();
  void write(const storage::Record& record);

  storage::KvStore& store_;
  storage::Batch batch_;
  std::uint64_t next_entry_ = 1;
  std::map<std::uint64_t, std::uint64_t>
      lenders_;  // From the current source's journal numbers to the new ones.
};

// Holds the open commands and campaigns, and raises the store's format to one that has such marks.
// REQUIRES: the store has no Raft logs, and any cluster of it has that format.
Result<std::uint64_t> hold_commands_of_node(storage::KvStore& store, WallMillis backup_at);

}  // namespace naru::broker
