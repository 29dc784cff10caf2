// broker/peers/peer_core.cpp
//
// The links, the views and the ticks of PeerCore.
#include "broker/peers/peer_core.hpp"

#include <algorithm>
#include <iterator>

#include "broker/peers/replication_driver.hpp"
#include "storage/base/check.hpp"
#include "storage/base/invariant.hpp"

namespace naru::broker {

using cluster::DirectoryMember, cluster::LinkClass;

PeerCore::PeerCore(PeerCoreHost& host, PeerLinks& links, PeerRoutes& routes, Rng rng,
                   const PeerSettings& settings)
    : host_(host),
      links_(links),
      routes_(routes),
      rng_(rng),
      planted_(settings.planted),
      liveness_(*this, planted_),
      sync_(
          routes, [this](MemberNumber to, Bytes mail) { put(to, std::move(mail)); },
          settings.route_parts_per_step, planted_),
      traffic_({[this](const NodeId& to, BytesView mail) {
                  return links_.send_on_link(to, LinkClass::data, mail);
                },
                [this](const NodeId& peer) { links_.give_up_links(peer); },
                [this](const NodeId& peer, bool held) {
                  links_.hold_data_link(peer, held);
                  if (is_linked(peer)) traffic_.send(peer, encode_mail(mail::Busy{held}));
                },
                [this](const NodeId& to) { return links_.progress(to, LinkClass::data); }}) {}

void PeerCore::start(MemberNumber self, PeerShards& shards, std::uint16_t count) {
  NARU_CHECK(!is_serving() && host_.directory() != nullptr);
  self_ = self;
  shards_ = &shards;
  shard_count_ = count;
  liveness_.start(self, count);
}

void PeerCore::serve(MemberNumber self, PeerShards& shards, std::uint16_t count, LaneMover& mover) {
  start(self, shards, count);
  mover_ = &mover;
}

void PeerCore::serve(MemberNumber self, PeerShards& shards, std::uint16_t count,
                     ReplicationDriver& replication) {
  start(self, shards, count);
  states().hold(true);
  replication_ = &replication;
}

const DirectoryMember* PeerCore::member(const NodeId& node) const {
  const cluster::Directory* const directory = host_.directory();
  if (directory == nullptr) return nullptr;
  const DirectoryMember* const found = directory->find(node);
  return found == nullptr || found->removed ? nullptr : found;
}

const cluster::NodeId& PeerCore::node_of(MemberNumber number) const {
  static const NodeId nobody;
  const DirectoryMember* const known = host_.directory()->find(number);
  return known == nullptr ? nobody : known->at.node;
}

// ---- links -------------------------------------------------------------------------------------

void PeerCore::on_link_opened(const NodeId& node, LinkClass kind) {
  if (kind == LinkClass::control) {
    control_linked_.insert(node);
    probe_clocks();
  } else if (kind == LinkClass::data) {
    has_changed_ = true;
    liveness_.on_link_opened(node);
  } else {
    bulk_linked_.insert(node);
  }
}

void PeerCore::on_link_lost(const NodeId& node, LinkClass kind) {
  if (kind == LinkClass::control) {
    control_linked_.erase(node);
    return;
  }
  // Includes a removed member, which can still be a voter.
  const DirectoryMember* const replica =
      replication_ != nullptr ? host_.directory()->find(node) : nullptr;
  if (kind == LinkClass::bulk) {
    if (replica != nullptr) replication_->close_frames(replica->number);
    bulk_linked_.erase(node);
    return;
  }
  if (!is_linked(node)) return;
  has_changed_ = true;
  traffic_.lost(node);
  if (replica != nullptr && replica->removed) replication_->core().lose(replica->number);
  liveness_.on_link_lost(node);
}

void PeerCore::on_acknowledged() {
  send_route_step();
  if (replication_ != nullptr) replication_->on_acknowledged();
}

void PeerCore::on_link_reset(const NodeId& node) {
  const DirectoryMember* const known = replication_ != nullptr ? member(node) : nullptr;
  if (known != nullptr) replication_->core().suspect(known->number);
}

void PeerCore::forget_links() {
  control_linked_.clear();
  bulk_linked_.clear();
  liveness_.forget_links();
  traffic_.lose_all();
}

FrameLinks::Link PeerCore::frame_link() {
  FrameLinks::Link link;
  link.send = [this](MemberNumber to, BytesView piece) {
    return links_.send_on_link(node_of(to), LinkClass::bulk, piece);
  };
  link.send_urgent = [this](MemberNumber to, BytesView piece) {
    links_.send_on_link(node_of(to), LinkClass::control, piece);
  };
  link.unacknowledged = [this](MemberNumber to) -> std::optional<std::uint64_t> {
    const NodeId& node = node_of(to);
    if (!bulk_linked_.contains(node)) return std::nullopt;
    const auto [acknowledged, end] = links_.progress(node, LinkClass::bulk);
    return end - acknowledged;
  };
  return link;
}

// ---- liveness ----------------------------------------------------------------------------------

bool PeerCore::hangs(const NodeId& node) const {
  // No peer is greeted while the time may jump.
  return !host_.is_clock_settled() || host_.reports_hang(node);
}

void PeerCore::send_greeting(const NodeId& node) {
  traffic_.send(node, encode_mail(mail::Greeting{shard_count_}));
  has_changed_ = true;
}

// The shards learn of the peer first, so that every later fence goes there too. Then the peer gets
// the routes that exist.
void PeerCore::on_greeted(MemberNumber peer) {
  if (replication_ != nullptr) replication_->core().meet(peer);
  use_view_then([this, peer] { send_route_table(peer, 0); });
}

void PeerCore::on_lost(const DirectoryMember& peer) {
  NARU_INVARIANT(!is_linked(peer.at.node) && !states().has_greeted(peer.number));
  {
    const OutboxLock lock{*this};
    ++losses_[peer.number];
    sync_.stop_sending(peer.number);
    std::erase_if(outbox_, [&](const auto& each) { return each.first == peer.number; });
  }
  host_.report({PeerEvent::Kind::lost, peer.number, peer.at});
  if (replication_ != nullptr) replication_->core().lose(peer.number);
  if (planted_ == PlantedFault::forget_lost_lanes) sync_.remove_member(peer.number);
  // Its routes go when every shard knows that it is lost. Until then a publish must match them, or
  // nothing would record that its subscribers missed the message.
  use_view_then([this, past = routes_.past_of_lost(peer.number)] {
    sync_.forget(past);
    forget_routes();
  });
}

void PeerCore::on_absent(const DirectoryMember& peer, Absence why) {
  using Kind = PeerEvent::Kind;
  host_.report({why == Absence::hangs ? Kind::hangs : Kind::out_of_reach, peer.number, peer.at});
}

// ---- views -------------------------------------------------------------------------------------

void PeerCore::use_view(std::function<void()> done) {
  has_changed_ = true;
  ClusterView view = states().view();
  view.losses = losses_;
  slow_ = traffic_.slow();
  for (const NodeId& node : slow_) {
    if (const auto* const known = member(node)) view.slow.push_back(known->number);
  }
  check_view(view);
  if (planted_ == PlantedFault::publish_unasked) view.knows_all = true;
  std::set<MemberNumber> reachable;
  view.each_node([&](MemberNumber peer) { reachable.insert(peer); });
  ++pending_views_;
  shards_->use_view(view, [this, done = std::move(done)] {
    const int pending = pending_views_--;
    NARU_INVARIANT(pending > 0);
    done();
  });
  if (mover_ != nullptr) mover_->on_peers(std::move(reachable));
}

void PeerCore::use_view_then(std::function<void()> work) {
  use_view([this, work = std::move(work)] { host_.post(work); });
}

// Hops for a reachable member are dropped unless it is linked, and no loss would report that.
void PeerCore::check_view(const ClusterView& view) const {
  NARU_INVARIANT(!view.reaches(self_));
  view.each_node([this](MemberNumber peer) {
    const NodeId& node = node_of(peer);
    // A removed member stays in the views until its directory is applied.
    NARU_INVARIANT(member(node) == nullptr || (is_linked(node) && liveness_.is_greeted(node)));
  });
}

void PeerCore::hold_publishes(bool is_held, std::function<void()> done) {
  states().hold(is_held);
  use_view(std::move(done));
}

void PeerCore::use_leaders(const std::vector<MemberNumber>& leaders, bool is_paused,
                           std::function<void()> done) {
  NARU_INVARIANT(replication_ != nullptr && leaders.size() == cluster::lane_count);
  if (!host_.is_clock_settled() && std::ranges::max(leaders) != 0)
    host_.settle_clock_alone();  // A lane has one voter.
  states().use_leaders(leaders);
  hold_publishes(is_paused, std::move(done));
}

// ---- time --------------------------------------------------------------------------------------

void PeerCore::tick() {
  const Instant now = host_.now();
  probe_clocks();
  follow_traffic(now);
  if (!is_serving()) return;
  liveness_.tick(*host_.directory());
  ask_for_unheard(now);
  if (mover_ != nullptr) mover_->on_time();
  if (replication_ != nullptr) replication_->tick();
  const OutboxLock lock{*this};
  sync_.send_updates();
}

void PeerCore::probe_clocks() {
  if (host_.directory() == nullptr) return;
  const Bytes probe = host_.tick_clock();
  if (probe.empty()) return;
  has_changed_ = true;
  for (const NodeId& node : std::set{control_linked_}) {
    if (member(node) != nullptr) links_.send_on_link(node, LinkClass::control, probe);
  }
}

void PeerCore::follow_traffic(Instant now) {
  if (traffic_.go_on()) send_route_step();
  for (const NodeId& node : std::set{liveness_.linked()}) {
    traffic_.time_link(node, now);
    if (*traffic_.unreadable(node)) links_.refuse_links(node);
  }
  if (traffic_.slow() != slow_ && is_serving()) use_view();
}

// Asks a random peer for the routes of a dead member's lanes.
void PeerCore::ask_for_unheard(Instant now) {
  const MemberNumber of = states().unheard();
  const std::set<NodeId>& linked = liveness_.linked();
  if (of == 0 || !sync_.may_ask(now) || linked.empty()) return;
  const NodeId asked =
      *std::next(linked.begin(), static_cast<std::ptrdiff_t>(rng_.below(linked.size())));
  const DirectoryMember* const known = member(asked);
  if (known == nullptr) return;
  sync_.note_asked(known->number, now);
  traffic_.send(asked, encode_mail(mail::RoutesAsk{of}));
}

}  // namespace naru::broker
