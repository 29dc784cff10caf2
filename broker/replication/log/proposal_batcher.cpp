// broker/replication/log/proposal_batcher.cpp
#include "broker/replication/log/proposal_batcher.hpp"

#include <algorithm>
#include <utility>

namespace naru::broker {

void ProposalBatcher::add(LaneProposal& proposal) {
  const std::vector<MemberNumber>& voters =
      replicas_[proposal.lane].group.log().configuration().voters;
  auto batch = std::ranges::find(open_, voters, &Open::voters);
  if (batch == open_.end()) batch = open_.insert(batch, Open{voters});
  const std::size_t bytes = proposal.records.bytes().size() + 2 * ByteWriter::leb_bytes_max;
  if (batch->bytes + bytes > entry_batch_bytes_max) close(*batch);
  if (bytes <= entry_batch_bytes_max) {
    batch->proposals.push_back(&proposal);
    batch->bytes += bytes;
    return;
  }
  Bytes own;
  own.reserve(bytes);
  encode(proposal, own);
  propose(proposal, std::make_shared<const Bytes>(std::move(own)));
}

void ProposalBatcher::finish() {
  for (Open& batch : open_) close(batch);
}

void ProposalBatcher::close(Open& batch) {
  if (batch.proposals.empty()) return;
  Bytes plain;
  plain.reserve(std::exchange(batch.bytes, 0));
  std::vector<std::size_t> ends;
  ends.reserve(batch.proposals.size());
  for (LaneProposal* const each : batch.proposals) {
    encode(*each, plain);
    ends.push_back(plain.size());
  }
  const SharedBatch packed = pack_batch(std::move(plain));
  outbox_.offer(packed);
  for (std::size_t i = 0, start = 0; i < ends.size(); start = ends[i++])
    propose(*batch.proposals[i], {packed, BytesView{packed->plain}.substr(start, ends[i] - start)});
  batch.proposals.clear();
}

void ProposalBatcher::encode(LaneProposal& proposal, Bytes& out) const {
  encode_fields(LaneEntry{now_, std::move(proposal.records)}, out);
}

void ProposalBatcher::propose(const LaneProposal& proposal, raft::EntryData data) {
  std::set<Bytes> missing;
  auto attachment = proposal.detached.empty() ? nullptr : payloads_.attach(*data, missing);
  NARU_CHECK(missing.empty());
  replicas_.touch(proposal.lane).group.propose(std::move(data), now_, std::move(attachment));
}

}  // namespace naru::broker
