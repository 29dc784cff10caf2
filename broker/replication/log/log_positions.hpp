// broker/replication/log/log_positions.hpp
//
// LogPositions says how far a replica has taken its Raft log into its state machine. A PUBACK
// follows from `deferred` or `applied`, so each step checks this order and stops the node if it
// fails:
//
//   applied <= written  <= committed <= logged
//   applied <= deferred <= committed, and an entry is synced here before it is deferred
//
// The Raft group has the committed, synced and logged positions. No IO. Owned by Replica.
#pragma once

#include <algorithm>

#include "cluster/raft/group.hpp"
#include "storage/base/check.hpp"

namespace naru::broker {

class LogPositions {
 public:
  using Index = cluster::raft::Index;
  using Group = cluster::raft::Group;

  explicit LogPositions(Index applied) : applied_(applied), written_(applied), deferred_(applied) {}

  Index applied() const { return applied_; }
  Index deferred() const { return deferred_; }
  // Followers alone can commit an entry, but a leader's backup must have all that it acknowledged.
  static Index deferrable(const Group& group) {
    return std::min(group.commit(), group.log().synced());
  }

  void defer(Index entry, const Group& group) {
    NARU_CHECK(entry == deferred_ + 1 && entry <= deferrable(group));
    deferred_ = entry;
  }
  void write(Index entry, const Group& group) {
    NARU_CHECK(entry == written_ + 1 && entry <= group.commit());
    NARU_CHECK(group.commit() <= group.log().last().index);
    written_ = entry;
  }
  // The write is synced. `stored` is the applied index that it has put into the log.
  void apply(Index stored) {
    NARU_CHECK(stored == written_);
    applied_ = stored;
    deferred_ = std::max(deferred_, applied_);
  }
  // The state machine was erased, or holds a snapshot with this index.
  void restart(Index index) {
    NARU_CHECK(written_ == applied_);
    *this = LogPositions{index};
  }

 private:
  Index applied_;   // Its rows are synced, and the state in memory has it.
  Index written_;   // Its rows are in the write in progress, or synced.
  Index deferred_;  // Its commit is reported, although its rows may wait.
};

}  // namespace naru::broker
