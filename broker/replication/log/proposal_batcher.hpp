// broker/replication/log/proposal_batcher.hpp
//
// ProposalBatcher makes Raft entries of the records that a shard proposes. The entries of lanes
// with the same voters share a batch; see entry_batches.hpp.
//
// No IO. Used on the replication thread. Lives for one call of Replication::propose().
#pragma once

#include "broker/replication/log/replica_set.hpp"

namespace naru::broker {

// The data of a lane's Raft entry.
struct LaneEntry {
  StoreMillis proposed_at = 0;  // By the clock of the leader, which its records use too.
  Blocks records;

  template <class Archive>
  void fields(Archive& a) {
    a(proposed_at, records);
  }
};

class ProposalBatcher {
 public:
  ProposalBatcher(ReplicaSet& replicas, FrameOutbox& outbox, const PayloadPool& payloads,
                  StoreMillis now)
      : replicas_(replicas), outbox_(outbox), payloads_(payloads), now_(now) {}

  // The proposal must outlive finish(). REQUIRES: its group accepts proposals.
  void add(LaneProposal& proposal);
  void finish();

 private:
  struct Open {
    std::vector<MemberNumber> voters;
    std::vector<LaneProposal*> proposals{};
    std::size_t bytes = 0;  // At least those of their entries.
  };

  void close(Open& batch);
  void encode(LaneProposal& proposal, Bytes& out) const;
  void propose(const LaneProposal& proposal, raft::EntryData data);

  ReplicaSet& replicas_;
  FrameOutbox& outbox_;
  const PayloadPool& payloads_;
  const StoreMillis now_;
  std::vector<Open> open_;
};

}  // namespace naru::broker
