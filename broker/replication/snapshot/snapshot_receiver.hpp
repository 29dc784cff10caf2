// broker/replication/snapshot/snapshot_receiver.hpp
//
// SnapshotReceiver replaces this node's copy of a group by the leader's snapshot:
//
//   mark the group incomplete and erase it --> write each chunk --> read it back --> mark it
//   complete
//
// After a crash in between, the group is incomplete and the leader starts again.
//
// No IO. Used on the replication thread. Owned by Replication. Bounded by one chunk for each group.
#pragma once

#include <map>

#include "broker/replication/log/replica_set.hpp"
#include "broker/replication/payloads/lent_payloads.hpp"

namespace naru::broker {

class SnapshotReceiver {
 public:
  SnapshotReceiver(ReplicationHost& host, ReplicaSet& replicas, FrameOutbox& outbox,
                   LentPayloads& payloads)
      : host_(host), replicas_(replicas), outbox_(outbox), payloads_(payloads) {}

  // `shift` converts the sender's store time.
  void on(MemberNumber from, GroupId id, peer::SnapshotChunk chunk, const storage::TimeShift& shift,
          std::vector<peer::SharedPayload> payloads = {});
  // Forgets the payloads when the refill seems to be over.
  void tick();

  std::uint64_t installed() const { return installed_; }

 private:
  struct Transfer {
    MemberNumber from = 0;
    peer::SnapshotChunk latest;  // Without its data.
    // Identifies `latest` here. Two leaders can give their transfers the same number.
    std::uint64_t serial = 0;
  };

  bool accept(MemberNumber from, GroupId id, const peer::SnapshotChunk& chunk);
  void on_written(GroupId id, std::uint64_t serial);
  void on_loaded(GroupId id, bool is_loaded);

  ReplicationHost& host_;
  ReplicaSet& replicas_;
  FrameOutbox& outbox_;
  LentPayloads& payloads_;
  Instant last_chunk_at_;
  std::map<GroupId, Transfer> transfers_;
  std::uint64_t last_serial_ = 0;
  std::uint64_t installed_ = 0;
};

}  // namespace naru::broker
