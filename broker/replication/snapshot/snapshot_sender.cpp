// broker/replication/snapshot/snapshot_sender.cpp
#include "broker/replication/snapshot/snapshot_sender.hpp"

#include <algorithm>
#include <utility>

#include "storage/base/log.hpp"

namespace naru::broker {
namespace {

constexpr Seconds chunk_timeout{60};
constexpr std::uint64_t read_back_rate_min = 200'000;  // Bytes a second, for small messages.

}  // namespace

void SnapshotSender::tick(const cluster::Directory& directory) {
  end_where([&](const Transfer& each) { return !is_wanted(each) || host_.now() > each.deadline; });
  start_due(directory);
  if (transfers_.empty()) sent_payloads_.clear();
}

bool SnapshotSender::needs_dry_run(GroupId id, const raft::FollowerProgress& follower) const {
  return !settings_.is_witness && !follower.needs_snapshot() &&
         replicas_[id].is_damaged_on(follower.node(), host_.now());
}

bool SnapshotSender::is_wanted(const Transfer& transfer) const {
  const raft::Group& group = replicas_[transfer.group].group;
  return group.term() == transfer.chunk.term &&
         std::ranges::any_of(group.followers(), [&](const raft::FollowerProgress& each) {
           return each.node() == transfer.to &&
                  (transfer.is_dry_run ? needs_dry_run(transfer.group, each)
                                       : each.needs_snapshot());
         });
}

// A chunk that is sent without a link is dropped, and its transfer would wait for chunk_timeout.
bool SnapshotSender::is_linked(const raft::FollowerProgress& follower) const {
  const auto lost = link_lost_at_.find(follower.node());
  return follower.has_answered() &&
         host_.now() - follower.heard() < settings_.raft.election_timeout &&
         (lost == link_lost_at_.end() || follower.heard() > lost->second);
}

void SnapshotSender::start_due(const cluster::Directory& directory) {
  const Instant now = host_.now();
  for (GroupId id = 0; id < cluster::group_count; ++id) {
    if (replicas_[id].is_damaged) continue;
    const raft::Group& group = replicas_[id].group;
    for (const raft::FollowerProgress& follower : group.followers()) {
      const MemberNumber to = follower.node();
      const bool is_dry_run = needs_dry_run(id, follower);
      if (!(is_dry_run || follower.needs_snapshot()) || !is_linked(follower) ||
          to > directory.roles.size()) {
        continue;
      }
      const bool has_data = id == cluster::cluster_log || !directory.roles[to - 1u].is_witness;
      std::size_t running = 0;
      bool is_running = false;
      for (const auto& [number, each] : transfers_) {
        running += each.to == to ? 1 : 0;
        is_running = is_running || (each.to == to && each.group == id);
      }
      if (is_running || running >= transfers_max) continue;
      Transfer& transfer =
          transfers_[++last_id_] = {id, to, has_data, now + chunk_timeout, is_dry_run};
      transfer.chunk.term = group.term();
      transfer.chunk.transfer = last_id_;
      replicas_.touch(id).work.when_idle.emplace_back([this, number = last_id_] { open(number); });
    }
  }
}

void SnapshotSender::open(std::uint64_t id) {
  const auto found = transfers_.find(id);
  if (found == transfers_.end() || !is_wanted(found->second)) return;
  Transfer& transfer = found->second;
  Replica& replica = replicas_.touch(transfer.group);
  if (transfer.has_data) transfer.source = replica.machine.open_snapshot();
  if (transfer.has_data && !transfer.source) return void(transfers_.erase(found));
  if (transfer.is_dry_run) return read(id);
  if (transfer.source) transfer.source->share_payloads(settings_.shared_payload_min);
  transfer.chunk.position = replica.group.log().position_at(replica.applied());
  transfer.chunk.configuration = replica.group.log().configuration_at(replica.applied());
  replica.group.begin_snapshot(transfer.to, replica.applied());
  read(id);
}

void SnapshotSender::read(std::uint64_t id) {
  const std::shared_ptr<SnapshotSource> source = transfers_.at(id).source;
  const auto data = std::make_shared<Result<Bytes>>();
  host_.run_in_background(
      [source = source.get(), data, bytes = settings_.snapshot_chunk_bytes] {
        if (source != nullptr) *data = source->read(bytes);
      },
      [this, id, source, data] {
        const auto found = transfers_.find(id);
        if (found == transfers_.end() || !is_wanted(found->second)) return;
        if (!*data) return on_unreadable(found->second, data->error());
        send(found->second, std::move(**data), !source || source->is_at_end());
      });
}

// After a restart this node would lead the lane and read the same rows again, so it does not exit
// over damage. ReplicaSteering replaces its copy.
void SnapshotSender::on_unreadable(const Transfer& transfer, const Error& error) {
  const GroupId id = transfer.group;
  log(Severity::error, "replica_damaged", {{"lane", id}, {"reason", error.text}});
  replicas_.touch(id).is_damaged = true;
  end_where([id](const Transfer& each) { return each.group == id; });
}

// A finished transfer stays until the follower's next Raft message, which shows its effect.
void SnapshotSender::await_follower(Transfer& transfer) {
  transfer.source.reset();
  transfer.deadline = host_.now() + 2 * settings_.raft.election_timeout;
}

void SnapshotSender::send(Transfer& transfer, Bytes data, bool is_last) {
  transfer.chunk.is_last = is_last;
  transfer.deadline = host_.now() + chunk_timeout;
  if (transfer.is_dry_run) {
    if (!is_last) return read(transfer.chunk.transfer);
    outbox_.add(transfer.to, transfer.group, peer::Replaceable{transfer.chunk.term});
    return await_follower(transfer);
  }
  if (is_last) {  // The receiver reads the whole replica back before it answers.
    const std::uint64_t bytes =
        std::uint64_t{transfer.chunk.sequence} * settings_.snapshot_chunk_bytes;
    transfer.deadline =
        transfer.deadline + Seconds{static_cast<std::int64_t>(bytes / read_back_rate_min)};
  }
  peer::SnapshotChunk chunk = transfer.chunk;
  chunk.data = std::move(data);
  ++transfer.chunk.sequence;
  std::vector<peer::SharedPayload> payloads;
  if (transfer.source) payloads = transfer.source->take_payloads();
  if (payloads.empty()) return outbox_.add(transfer.to, transfer.group, std::move(chunk));
  for (peer::SharedPayload& each : payloads) {
    if (!sent_payloads_[transfer.to].insert(each.name).second) each.bytes.clear();
  }
  outbox_.add(transfer.to, transfer.group,
              peer::SharingChunk{std::move(chunk), std::move(payloads)});
}

void SnapshotSender::on(MemberNumber from, const peer::SnapshotAck& ack,
                        const cluster::Directory& directory) {
  const auto found = transfers_.find(ack.transfer);
  if (found == transfers_.end() || found->second.to != from) return;
  if (!ack.is_stored) {
    sent_payloads_.erase(from);
    // The next heartbeat shows whether the follower needs another one.
    return end_where([&](const Transfer& each) { return each.chunk.transfer == ack.transfer; });
  }
  if (!found->second.chunk.is_last) return read(ack.transfer);
  await_follower(found->second);
  tick(directory);
}

void SnapshotSender::lose(MemberNumber peer) {
  link_lost_at_[peer] = host_.now();
  sent_payloads_.erase(peer);
  end_where([peer](const Transfer& each) { return each.to == peer; });
}

void SnapshotSender::end_where(const std::function<bool(const Transfer&)>& ends) {
  std::erase_if(transfers_, [&](const auto& each) {
    const Transfer& transfer = each.second;
    if (!ends(transfer)) return false;
    replicas_.touch(transfer.group).group.cancel_snapshot(transfer.to);
    return true;
  });
}

}  // namespace naru::broker
