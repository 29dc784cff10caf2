// test/sim/sim_node_cluster.cpp
//
// Builds the cluster's parts of a SimNode, and passes the network's events to them.
#include <algorithm>

#include "cluster/lanes/lane_places.hpp"
#include "storage/base/check.hpp"
#include "test/sim/sim_node.hpp"

namespace naru::test {

using broker::MemberNumber;

// ---- the start ---------------------------------------------------------------------------------

void SimNode::start_peers() {
  if (options_.leads != nullptr)
    peers_.clock = std::make_unique<broker::ClusterClock>(options_.member, *options_.leads,
                                                          options_.settings.planted);
  routes_.begin_telling();
  SimPeerIo::Node node{options_.member,
                       options_.file->directory,
                       routes_,
                       boxes_,
                       peers_.clock.get(),
                       [this] { return read_clocks(); },
                       [this] { return now_; },
                       [this] { return wall(now_); },
                       [this] { return own_store(now_); },
                       options_.settings.planted};
  peers_.io = std::make_unique<SimPeerIo>(std::move(node), rng_.fork());
}

void SimNode::set_terms() {
  for (const auto& shard : shards_)
    shard->lanes().handover().set_terms(terms_of(options_.file->directory));
}

void SimNode::make_moves(std::uint64_t id, std::uint32_t incarnation) {
  const auto& moving = options_.file->moving;
  if (moving.given) horizon_.hold(moving.given->lanes);
  if (moving.taken) horizon_.hold(moving.taken->lanes);
  for (const auto& shard : shards_) {
    if (moving.given) shard->lanes().handover().close(moving.given->lanes);
  }
  SimMoves::Node node{disk_,          horizon_, shards_,     *committer_,
                      *options_.file, id,       incarnation, recovered_.left_behind,
                      *peers_.io};
  moves_ = std::make_unique<SimMoves>(node, options_.member, rng_.fork());
}

void SimNode::make_replication(std::uint32_t incarnation) {
  SimReplicaIo::Node node{*peers_.io, boxes_, [this] { return now_ + peers_.raft_ahead; },
                          [this](std::vector<storage::CommitUnit> units, bool resumes) {
                            if (resumes) committer_->resume(options_.shards);
                            committer_->submit(options_.shards, std::move(units));
                          },
                          on_commit};
  options_.replication.raft.self = options_.member;
  options_.replication.page_store = &page_store_;
  options_.replication.planted = options_.settings.planted;
  replication_ = std::make_unique<SimReplicaIo>(std::move(node), options_.replication, horizon_,
                                                routes_, rng_.fork());
  NARU_CHECK(
      replication_->recovery().read(disk_, options_.file->directory, incarnation).has_value());
}

void SimNode::serve_peers() {
  const cluster::Directory directory = options_.file->directory;
  broker::PeerCore& core = peers_.io->core();
  if (replication_) {
    core.serve(options_.member, *peers_.io, options_.shards, *replication_);
    replication_->start(core, disk_, directory, rng_.fork());
  } else {
    core.serve(options_.member, *peers_.io, options_.shards, *moves_);
  }
  peers_.io->apply_directory(directory);
}

// ---- running -----------------------------------------------------------------------------------

// A real node sends its checksum every ten seconds. Here it follows each change of the routes, so
// that a wrong copy is noticed in a short run, and an idle network stays idle.
void SimNode::run_cluster_thread() {
  if (std::exchange(peers_.has_new_routes, false)) peers_.io->core().send_route_checksum();
  if (moves_) moves_->step();
  if (replication_) replication_->step();
  peers_.io->run();
}

// A pump that only a checker's question has posted is no work.
bool SimNode::is_cluster_thread_idle() const {
  if (replication_)
    return replication_->is_idle() &&
           peers_.io->posted() == (replication_->is_pump_posted() ? 1 : 0);
  return !moves_ || (moves_->idle() && peers_.io->posted() == 0);
}

void SimNode::check_liveness() {
  if (now_ < peers_.tick_at) return;
  peers_.tick_at = now_.next_beat(broker::PeerCore::tick_interval);
  peers_.io->core().tick();
  if (peers_.clock) *options_.leads = peers_.clock->leads();
}

void SimNode::hear(MemberNumber peer, BytesView mail, Instant at) {
  set_time(at);
  peers_.io->receive(peer, mail);
}

bool SimNode::keeps_links(MemberNumber peer, bool is_dead) {
  return peers_.io->core().liveness().keeps_links(id_of(peer), is_dead, false);
}

bool SimNode::relies_on(MemberNumber peer, Instant at) const {
  return options_.clock.local(at) <= routes_.good_until() &&
         std::ranges::any_of(shards_, [peer](const auto& shard) {
           const broker::ClusterView& view = shard->settings().cluster;
           return view.knows_all && view.reaches(peer);
         });
}

void SimNode::jump_clocks(Duration ahead, std::int64_t wall_ahead) {
  peers_.raft_ahead += ahead;
  options_.clock.wall_ahead = wall_ahead;
}

// Any node may do it here. The API would pass the request to the writer of the directory.
void SimNode::remove_member(MemberNumber peer) {
  cluster::Directory next = options_.file->directory;
  NARU_CHECK(peers_.io->core().plan_removal(next, id_of(options_.member), peer));
  peers_.io->adopt_directory(next);
}

}  // namespace naru::test
