// broker/replication/replication.cpp
#include "broker/replication/replication.hpp"

#include <algorithm>
#include <utility>

#include "broker/replication/host/timed_blocks.hpp"
#include "broker/replication/log/proposal_batcher.hpp"
#include "cluster/lanes/replica_plan.hpp"
#include "storage/base/tagged.hpp"

namespace naru::broker {

Replication::Replication(std::unique_ptr<ReplicaRecovery> recovery, const storage::KvStore& store,
                         cluster::Directory directory, Rng rng)
    : parts_(std::move(recovery)),
      directory_(std::move(directory)),
      directory_replica_(parts_->logs.directory,
                         [this](const cluster::Directory& next) { commit_directory(next); }),
      peers_(settings().self(), host().now()),
      outbox_(host()),
      replicas_(host(), settings(), outbox_, parts_->logs, machines(), rng),
      sender_(host(), settings(), replicas_, outbox_),
      receiver_(host(), replicas_, outbox_, parts_->context.lent_payloads),
      leadership_(host(), settings(), replicas_, parts_->lanes, directory_),
      reports_(host(), settings(), replicas_, outbox_, leadership_, peers_),
      restarts_(host(), settings(), replicas_, receiver_, reports_),
      steering_(host(), settings(), replicas_, leadership_, peers_, reports_),
      controller_(host(), settings(), replicas_, outbox_, leadership_, peers_, directory_,
                  [this] { return status(); }) {
  parts_->context.store = &store;
  // The last run may have ended before its host had stored this one.
  if (const auto& stored = parts_->logs.directory) commit_directory(*stored);
  rank_replicas();
  // The preferred leader campaigns at once and keeps trying, so it usually wins after a start.
  for (GroupId id = 0; id < cluster::group_count; ++id) {
    const MemberNumber preferred = id == cluster::cluster_log
                                       ? directory_.groups[id].replicas.front()
                                       : directory_.lanes[id].home;
    if (preferred == settings().self()) replicas_.touch(id).group.campaign_soon(host().now());
  }
}

std::vector<StateMachine*> Replication::machines() {
  std::vector<StateMachine*> all(cluster::group_count, &no_state_);
  for (std::size_t lane = 0; lane < parts_->lanes.size(); ++lane) all[lane] = &parts_->lanes[lane];
  all[cluster::cluster_log] = &directory_replica_;
  return all;
}

bool Replication::needs_restart_for(const cluster::Directory& directory) const {
  const auto abandoned = [](const cluster::Directory& each) {
    return std::ranges::count(each.roles, true, &cluster::MemberRole::is_abandoned);
  };
  return abandoned(directory) > abandoned(directory_);
}

void Replication::on_directory(const cluster::Directory& directory) {
  if (directory.number <= directory_.number) return;
  directory_ = directory;
  rank_replicas();
}

void Replication::commit_directory(const cluster::Directory& directory) {
  on_directory(directory);
  host().use_directory(directory);
}

// The preferred leader campaigns first. The order of the others differs from lane to lane, so they
// share the lanes of a dead node. A node with a slow disk and a witness come last.
void Replication::rank_replicas() {
  for (GroupId id = 0; id < cluster::group_count; ++id) {
    std::vector<MemberNumber> others = directory_.groups[id].replicas;
    const MemberNumber home =
        id == cluster::cluster_log ? others.front() : directory_.lanes[id].home;
    std::erase(others, home);
    if (id % 2 == 1) std::ranges::reverse(others);
    const auto place =
        static_cast<unsigned>(std::ranges::find(others, settings().self()) - others.begin());
    const unsigned rank = is_ranked_as_slow_ ? 3 : home == settings().self() ? 0 : 1 + place;
    replicas_.touch(id).group.set_rank(settings().is_witness ? 4 : rank);
  }
}

// ---- other nodes -------------------------------------------------------------------------------

bool Replication::on_frame(MemberNumber from, BytesView bytes) {
  TimedBlocks frame{bytes};
  const storage::TimeShift shift{frame.time(),
                                 clocks_[from].when(frame.time(), host().store_now())};
  return frame.each([&](BytesView encoded) {
    GroupId id = 0;
    peer::Message message;
    if (!peer::decode_message(encoded, id, message)) return false;
    if (const auto* const beat = std::get_if<peer::Beat>(&message)) {
      return read_beat(
          *beat, [&](GroupId group, peer::Message& row) { receive(from, group, row, shift); });
    }
    receive(from, id, message, shift);
    return true;
  });
}

void Replication::receive(MemberNumber from, GroupId id, peer::Message& message,
                          const storage::TimeShift& shift) {
  if (auto* const append = std::get_if<raft::Append>(&message)) {
    // A witness may still lead the log that a restart has replaced.
    if (append->last < directory_.groups[id].restart.first_index()) return;
    if (!replicas_.payloads().attach(from, id, *append) || !replicas_.admit(*append)) return;
    // An entry from before this node's store time began gets a "negative" time, modulo 2^64.
    for (raft::Entry& entry : append->entries) entry.time += shift.to - shift.from;
  }
  const auto dispatch = [&]<class Kind>(Kind& each) {
    if constexpr (std::is_constructible_v<raft::Message, Kind>) {
      replicas_.touch(id).group.receive(from, std::move(each), host().now());
    } else if constexpr (std::is_same_v<Kind, peer::SnapshotChunk>) {
      receiver_.on(from, id, std::move(each), shift);
    } else if constexpr (std::is_same_v<Kind, peer::SharingChunk>) {
      receiver_.on(from, id, std::move(each.chunk), shift, std::move(each.payloads));
    } else if constexpr (std::is_same_v<Kind, peer::SnapshotAck>) {
      sender_.on(from, each, directory_);
    } else if constexpr (std::is_same_v<Kind, peer::Report> || std::is_same_v<Kind, peer::Rests> ||
                         std::is_same_v<Kind, peer::DiskTime>) {
      reports_.on(from, std::move(each));
    } else if constexpr (std::is_same_v<Kind, peer::Damaged>) {
      replicas_.touch(id).damage_reported_at[from] = host().now();
    } else if constexpr (std::is_same_v<Kind, peer::Replaceable>) {
      if (each.term == replicas_[id].group.term()) steering_.erase_if_damaged(id, directory_);
    } else if constexpr (std::is_same_v<Kind, peer::SharedPayload> ||
                         std::is_same_v<Kind, peer::PayloadMissing>) {
      replicas_.payloads().on(from, std::move(each));
    } else if constexpr (!std::is_same_v<Kind, peer::Beat>) {
      controller_.on(from, each);
    }
  };
  std::visit(dispatch, message);
}

bool Replication::on_mail(MemberNumber from, BytesView bytes) {
  peer::LeaderMessage message;
  if (!peer::decode_leader_message(bytes, message)) return false;
  std::visit([&](const auto& each) { leadership_.on(from, each); }, message);
  return true;
}

void Replication::meet(MemberNumber peer) {
  quiet_ticks_ = 0;
  peers_.set(peer, true, host().now());
  leadership_.meet(peer);
}

void Replication::lose(MemberNumber peer) {
  if (peers_.reaches(peer)) peers_.set(peer, false, host().now());
  quiet_ticks_ = 0;
  leadership_.tick(has_majority());
  leadership_.lose(peer);
}

void Replication::lose_frames(MemberNumber peer) {
  clocks_.erase(peer);
  replicas_.suspect(peer);
  sender_.lose(peer);
}

bool Replication::has_majority() const {
  const std::vector<MemberNumber>& voters = directory_.groups[cluster::cluster_log].replicas;
  const auto reached =
      std::ranges::count_if(voters, [this](MemberNumber each) { return peers_.reaches(each); });
  return 2 * reached > std::ssize(voters);
}

// ---- this node ---------------------------------------------------------------------------------

void Replication::propose(std::vector<LaneProposal> proposals) {
  PayloadPool& payloads = *parts_->logs.payloads;
  PayloadPool::Interned interned;
  ProposalBatcher batcher{replicas_, outbox_, payloads, host().store_now()};
  for (LaneProposal& each : proposals) {
    const raft::Group& group = replicas_[each.lane].group;
    // Otherwise the shard is about to drop the lane, with these records.
    if (!group.accepts_proposals() || group.term() != each.term ||
        !leadership_.serves(each.lane, each.term)) {
      continue;
    }
    if (!each.detached.empty()) payloads.name_payloads(each, interned);
    batcher.add(each);
  }
  batcher.finish();
}

// Raft's timers and the reports run at each tick. While no group has work, the passes that plan
// changes run less often.
bool Replication::tick() {
  constexpr std::uint64_t ticks_until_quiet = 20, ticks_per_quiet_pass = 5;
  ShardRoutes& routes = parts_->context.routes;
  routes.begin_turn();
  routes.end_turn();
  ++quiet_ticks_;
  const bool plans = quiet_ticks_ < ticks_until_quiet || quiet_ticks_ % ticks_per_quiet_pass == 0;
  if (plans) {
    for (LaneReplica& lane : parts_->lanes) lane.release_postponed();
  }
  replicas_.tick(plans);
  reports_.tick(directory_);
  const bool is_slow = replicas_.disk_pace().is_slow();
  if (std::exchange(is_ranked_as_slow_, is_slow) != is_slow) rank_replicas();
  if (plans) {
    restarts_.tick(directory_);
    steering_.tick(directory_);
    sender_.tick(directory_);
  }
  receiver_.tick();
  controller_.tick();
  const bool is_in_majority = has_majority();
  leadership_.tick(is_in_majority, plans);
  return plans || !is_in_majority;
}

void Replication::pump(bool starts_write) {
  const std::vector<GroupId> touched = replicas_.flush();
  if (!touched.empty()) quiet_ticks_ = 0;
  std::vector<LaneCommit>& commits = parts_->context.commits;
  if (!commits.empty()) host().report_commits(std::exchange(commits, {}));
  if (starts_write) replicas_.write();
  leadership_.update(touched);
}

std::uint64_t Replication::journal_needed() const {
  std::uint64_t needed = journal_committed() + 1;
  for (const LaneReplica& lane : parts_->lanes)
    needed = older_entry(needed, lane.oldest_journal_number());
  return needed;
}

LaneState* Replication::replica_of(LaneId lane) {
  const bool is_held = !parts_->lanes.empty() && replicas_[lane].group.is_complete();
  return is_held ? &parts_->lanes[lane].state() : nullptr;
}

// Erasing a replica while another is missing stops the lane until the refill ends. That is worth
// it only for a leader, whose readers meet the damage.
void Replication::set_damaged(LaneId lane, bool is_damaged) {
  if (lane >= cluster::lane_count || replica_of(lane) == nullptr) return;
  const auto in_sync =
      std::ranges::count_if(leadership_.known(lane).claim.in_sync,
                            [this](MemberNumber each) { return peers_.reaches(each); });
  if (!is_damaged || replicas_[lane].group.accepts_proposals() ||
      std::cmp_greater_equal(in_sync, cluster::lane_replicas))
    replicas_.touch(lane).is_damaged = is_damaged;
}

ReplicationCounts Replication::counts() const {
  ReplicationCounts counts{replicas_.ticks(), 0, leadership_.leader_changes(),
                           receiver_.installed()};
  for (GroupId id = 0; id < cluster::group_count; ++id) {
    const raft::Group& group = replicas_[id].group;
    counts.elections += group.elections();
    for (const raft::FollowerProgress& each : group.followers()) {
      if (!peers_.reaches(each.node())) continue;
      if (each.needs_snapshot()) {
        ++counts.refilling;
      } else if (each.match() != 0) {
        counts.lag_max =
            std::max(counts.lag_max, group.commit() - std::min(group.commit(), each.match()));
      }
    }
  }
  return counts;
}

ReplicationStatus Replication::status() const {
  ReplicationStatus status;
  status.has_majority = has_majority();
  status.awaits_handover = steering_.awaits_handover(directory_);
  status.is_draining = controller_.is_draining();
  status.moves_pending = controller_.moves_pending();
  status.is_witness = settings().is_witness;
  status.are_roles_known = true;
  status.roles = directory_.roles;
  status.counts = counts();
  status.stuck = restarts_.stuck();
  status.yields_to = reports_.yields_to();
  for (const cluster::DirectoryMember& each : directory_.members) {
    if (!each.removed && !directory_.roles[each.number - 1u].has_logs)
      status.are_roles_known = false;
    if (cluster::may_lead(directory_, each.number)) status.may_lead.push_back(each.number);
    if (!each.removed && peers_.reaches(each.number)) status.reached.push_back(each.number);
    if (!each.removed && reports_.has_slow_disk(each.number))
      status.slow_disks.push_back(each.number);
    if (each.removed && !directory_.roles[each.number - 1u].is_abandoned)
      status.removed.push_back(each.number);
  }
  status.groups.reserve(cluster::group_count);
  const Instant now = host().now();
  const auto is_reached = [&](MemberNumber each) { return peers_.reaches(each); };
  for (GroupId id = 0; id < cluster::group_count; ++id) {
    const auto& [leader, claim, since, is_missed] = leadership_.known(id);
    if (leader == 0 && id != cluster::cluster_log &&
        (is_missed || now - since > 2 * settings().raft.election_timeout))
      status.has_outage = true;
    const std::vector<MemberNumber>& planned = directory_.groups[id].replicas;
    const bool is_complete = leader != 0 && claim.in_sync == planned &&
                             claim.configuration.voters == planned &&
                             std::ranges::all_of(planned, is_reached);
    const raft::Group& own = replicas_[id].group;
    status.highest_term =
        std::max({status.highest_term, own.term(), claim.term, directory_.groups[id].restart.term});
    const raft::Configuration& configuration =
        claim.term == 0 && own.is_complete() ? own.log().configuration() : claim.configuration;
    status.groups.push_back({leader,
                             {configuration.voters.begin(), configuration.voters.end()},
                             {claim.in_sync.begin(), claim.in_sync.end()},
                             is_complete,
                             replicas_.applied_to_copy(id),
                             own.commit()});
  }
  return status;
}

}  // namespace naru::broker
