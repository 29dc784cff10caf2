// broker/replication/host/beat_table.hpp
//
// Writes and reads a peer::Beat, which has what all groups usually say to one peer: Appends whose
// entries are slices of new batches, heartbeats, and acknowledgements. Each is a row of its table:
//
//   2 * group       term, previous, commit, last, replicated, count, and that many BatchSlices
//   2 * group + 1   term, the index up to which the log is synced
//
// An entry has the term of its row and the time of its batch.
//
// No IO. Used on the replication thread. Bounded by what one pump of Replication produces.
#pragma once

#include <functional>
#include <span>

#include "broker/replication/host/entry_batches.hpp"
#include "broker/replication/host/peer_messages.hpp"

namespace naru::broker {

class BeatWriter {
 public:
  // Returns false, and adds nothing, if no row can express the message. `fresh` has the batches
  // that may be sent whole.
  bool add(cluster::GroupId group, const cluster::raft::Message& message,
           std::span<const SharedBatch> fresh);
  const peer::Beat& beat() const { return beat_; }
  void clear();

 private:
  void add_append(cluster::GroupId group, const cluster::raft::Append& append);

  peer::Beat beat_;
};

// Returns false if the beat is malformed. Its earlier rows have then been visited.
bool read_beat(const peer::Beat& beat,
               const std::function<void(cluster::GroupId, peer::Message&)>& visit);

}  // namespace naru::broker
