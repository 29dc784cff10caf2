// test/sim/sim_node_liveness.cpp
//
// Connects a SimNode to its PeerLiveness, as NodeCluster does for a real node.
#include <algorithm>

#include "broker/session/context/planted_fault.hpp"
#include "test/sim/sim_node.hpp"

namespace naru::test {

using broker::MemberNumber, cluster::NodeId;

namespace {

MemberNumber number_of(const NodeId& node) { return node.bytes[0]; }

}  // namespace

NodeId SimNode::id_of(MemberNumber member) {
  NodeId id;
  id.bytes[0] = static_cast<std::uint8_t>(member);
  return id;
}

const cluster::Directory& SimNode::directory() const {
  return options_.file != nullptr ? options_.file->directory : peers_.fixed;
}

void SimNode::start_peers() {
  const auto send_mail = [this](MemberNumber to, Bytes mail) {
    away_.emplace_back(to, std::move(mail));
  };
  peers_.routes = std::make_unique<broker::RouteSync<broker::NodeRoutes>>(
      routes_, send_mail, broker::NodeRoutes::parts / 2, options_.settings.planted);
  static LinkEnds ideal;
  peers_.links = &ideal;
  if (options_.leads != nullptr)
    peers_.clock = std::make_unique<broker::ClusterClock>(options_.member, *options_.leads,
                                                          options_.settings.planted);
  routes_.begin_telling();
  liveness_.start(options_.member, options_.shards);
  if (options_.file != nullptr) {
    place(options_.file->directory);
    return states().hold(options_.file->directory.is_replicated());
  }
  for (const MemberNumber number : options_.members) {
    cluster::DirectoryMember& each = peers_.fixed.members.emplace_back();
    each.number = number;
    each.at.node = id_of(number);
  }
  states().place(options_.homes, options_.members);
}

// ---- from the network --------------------------------------------------------------------------

// Real nodes exchange the directory on their control link.
void SimNode::meet(MemberNumber peer) {
  if (options_.file != nullptr) {
    const broker::mail::Placed placed{cluster::encode_directory(directory())};
    away_.emplace_back(peer, broker::encode_mail(placed));
  }
  liveness_.on_link_opened(id_of(peer));
}

void SimNode::lose(MemberNumber peer) {
  std::erase_if(away_, [peer](const auto& each) { return each.first == peer; });
  peers_.clocks.erase(peer);
  peers_.routes->stop_sending(peer);
  if (replication_ && member(id_of(peer)) == nullptr) replication_->lose(peer);
  liveness_.on_link_lost(id_of(peer));
}

void SimNode::on_link_reset(MemberNumber peer) {
  if (replication_) replication_->core().suspect(peer);
}

bool SimNode::keeps_links(MemberNumber peer, bool is_dead) {
  return liveness_.keeps_links(id_of(peer), is_dead, false);
}

void SimNode::check_liveness() {
  if (now_ < peers_.check_at) return;
  peers_.check_at = now_ + broker::PeerLiveness::tick_interval;
  liveness_.tick(directory());
  if (!peers_.clock) return;
  if (std::ranges::count(states().homes(), options_.member) != 0) peers_.clock->settle_alone();
  const Bytes probe = peers_.clock->tick(read_clocks());
  for (const NodeId& peer : liveness_.linked()) send_probe(number_of(peer), probe);
  *options_.leads = peers_.clock->leads();
}

// The model has one link, so probes travel like frames.
void SimNode::send_probe(MemberNumber peer, const Bytes& probe) {
  if (!probe.empty()) away_.emplace_back(peer, broker::encode_mail(broker::mail::Moving{probe}));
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

// ---- LivenessHost ------------------------------------------------------------------------------

const cluster::DirectoryMember* SimNode::member(const NodeId& node) const {
  const cluster::DirectoryMember* const found = directory().find(node);
  return found == nullptr || found->removed ? nullptr : found;
}

Instant SimNode::leased_until(const NodeId& node) const {
  return peers_.links->leased_until(number_of(node));
}

Instant SimNode::peer_leased_until(const NodeId& node) const {
  return peers_.links->peer_leased_until(number_of(node));
}

void SimNode::lend(const NodeId& node, bool lends) { peers_.links->lend(number_of(node), lends); }

void SimNode::give_up_links(const NodeId& node) { peers_.links->give_up(number_of(node)); }

void SimNode::send_greeting(const NodeId& node) {
  away_.emplace_back(number_of(node), broker::encode_mail(broker::mail::Greeting{options_.shards}));
}

void SimNode::on_greeted(MemberNumber peer) {
  if (replication_) replication_->meet(peer);
  use_view([this, peer] { tell_all(peer); });  // Every fence from now on goes there, too.
}

void SimNode::on_lost(const cluster::DirectoryMember& peer) {
  ++peers_.losses[peer.number];
  if (replication_) replication_->lose(peer.number);
  peers_.routes->forget(routes_.past_of_lost(peer.number));
  if (options_.settings.planted == broker::PlantedFault::forget_lost_lanes)
    peers_.routes->remove_member(peer.number);
  forget_routes();
  use_view();
}

}  // namespace naru::test
