// cluster/raft/log.hpp
//
// Log holds a replica's entries in memory, with the configurations in them, and tracks which of
// them are on disk.
//
//   base < first entry .. synced .. saving .. last
//
// No IO. Owned by a Group. Its owner bounds it by compact().
#pragma once

#include <deque>
#include <span>
#include <vector>

#include "cluster/raft/messages.hpp"

namespace naru::cluster::raft {

class Log {
 public:
  // The entries follow `base` and are on disk.
  Log(Position base, Configuration configuration, std::deque<Entry> entries = {});

  Position base() const { return base_; }
  Position last() const { return last_; }
  // REQUIRES: base().index <= index <= last().index.
  Position position_at(Index index) const;
  // REQUIRES: base().index < index <= last().index.
  const Entry& at(Index index) const { return entries_[offset_of(index)]; }
  bool contains(Position position) const;
  // Returns the last index up to `position.index` whose term is at most `position.term`.
  Index last_possible_match(Position position) const;
  std::size_t bytes() const { return bytes_; }

  // A configuration counts from when it is appended.
  const Configuration& configuration() const { return configurations_.back(); }
  const Configuration& configuration_at(Index index) const;

  void append(Entry entry);
  // Removes the entries after `index`. A save in progress no longer counts for them.
  void truncate(Index index);
  // Removes the entries up to `index`. REQUIRES: they are applied and synced.
  void compact(Index index);
  // Copies the entries that were here at the previous call out of their batches. bytes() counts
  // only the slices, and a log that is kept for long would keep all of those batches.
  void detach_old_entries();

  Index synced() const { return synced_; }
  Index saving() const { return saving_; }  // Entries after it have not been handed out.
  void begin_save() { saving_ = last().index; }
  void end_save() { synced_ = saving_; }
  // For the base of a snapshot, which counts as synced only after the next save.
  void mark_unsynced() { synced_ = saving_ = 0; }

 private:
  std::size_t offset_of(Index index) const;

  Position base_, last_;
  std::deque<Entry> entries_;
  std::vector<Configuration> configurations_;  // The one at the base, then those of the entries.
  std::size_t bytes_ = 0;
  Index synced_ = 0;
  Index saving_ = 0;
  Index detached_ = 0;  // No entry up to here is a slice.
  Index old_ = 0;       // The last index at the previous detach_old_entries().
};

}  // namespace naru::cluster::raft
