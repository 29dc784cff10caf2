// NodeCluster's part that speaks with its peers.

#include "broker/app/cluster/node_cluster.hpp"

#include <algorithm>
#include <utility>

#include <boost/asio/post.hpp>

#include "broker/app/cluster/node_replication.hpp"
#include "broker/net/http/reply.hpp"
#include "cluster/lanes/lane_places.hpp"
#include "cluster/net/addresses.hpp"
#include "storage/base/log.hpp"
#include "storage/base/tagged.hpp"

namespace naru::broker {

namespace asio = boost::asio;
using cluster::Address, cluster::LinkClass, cluster::NodeId;

// ---- peers -------------------------------------------------------------------------------------

void NodeCluster::peer_opened(const NodeId& node, LinkClass kind, std::uint32_t) {
  if (kind == LinkClass::control) {
    control_linked_.insert(node);
    probe_clocks();
    const auto& members = gossip_->membership().members();
    const auto found = members.find(node);
    const Address address = found == members.end() ? Address{} : found->second.row.address;
    founding_->on_peer({{node, address}, finder_.place_in_list(address)}, clock_.now());
    carry_out();
  } else if (kind == LinkClass::data) {
    facts_changed_ = true;
    liveness_.on_link_opened(node);
  } else {
    calls_.opened(node, clock_.now());
  }
}

void NodeCluster::peer_acknowledged(const NodeId&) {
  send_route_step();
  if (replication_ != nullptr) replication_->on_acknowledged();
}

bool NodeCluster::hangs(const NodeId& node) const {
  if (!clock_.is_settled()) return true;  // No peer is greeted while the time may jump.
  const auto& members = gossip_->membership().members();
  const auto found = members.find(node);
  if (found == members.end()) return false;
  const cluster::Health& health = found->second.row.health;
  return health.number != 0 && !health.serving;
}

void NodeCluster::send_greeting(const NodeId& node) {
  traffic_.send(node, encode_mail(mail::Greeting{shards_}));
  facts_changed_ = true;
}

void NodeCluster::on_absent(const cluster::DirectoryMember& peer, Absence why) {
  if (why == Absence::hangs) {
    log(Severity::warning, "member hangs",
        {{"number", peer.number},
         {"node", to_text(peer.at.node)},
         {"address", to_text(peer.at.address)}});
  } else {
    log(Severity::warning, "member out of reach",
        {{"number", peer.number}, {"address", to_text(peer.at.address)}});
  }
}

void NodeCluster::peer_lost(const NodeId& node, LinkClass kind) {
  if (kind == LinkClass::control) {
    control_linked_.erase(node);
    founding_->on_peer_gone(node);
    return carry_out();
  }
  const cluster::DirectoryMember* const ever =
      liveness_.is_started() ? founding_->directory()->find(node) : nullptr;
  const bool replicates = replication_ != nullptr && ever != nullptr;
  if (kind == LinkClass::bulk && replicates) replication_->close_frames(ever->number);
  if (kind == LinkClass::bulk) return calls_.lost(node);
  if (!is_linked(node)) return;
  facts_changed_ = true;
  traffic_.lost(node);
  if (replicates && ever->removed) replication_->core().lose(ever->number);
  liveness_.on_link_lost(node);
}

void NodeCluster::on_lost(const cluster::DirectoryMember& peer) {
  {
    const std::lock_guard lock{mutex_};
    ++losses_[peer.number];
    sync_.stop_sending(peer.number);
    std::erase_if(outbox_, [&](const auto& each) { return each.first == peer.number; });
  }
  log(Severity::notice, "peer lost", {{"number", peer.number}, {"node", to_text(peer.at.node)}});
  if (replication_ != nullptr) replication_->core().lose(peer.number);
  // Its routes go when every shard knows that it is lost. Until then a publish must match them, or
  // nothing would record that its subscribers missed the message.
  use_view([this, past = routes_.past_of_lost(peer.number)] {
    asio::post(context_, [this, past] {
      sync_.forget(past);
      forget_routes();
    });
  });
}

void NodeCluster::link_reset(const NodeId& node) {
  gossip_->with(
      [&](cluster::Membership& membership, Instant now) { membership.suspect_link(node, now); });
  const cluster::DirectoryMember* const known = replication_ != nullptr ? member(node) : nullptr;
  if (known != nullptr) replication_->core().suspect(known->number);
}

void NodeCluster::peer_message(const NodeId& node, LinkClass kind, BytesView message) {
  if (kind == LinkClass::control) {
    if (FrameLinks::is_piece(message)) return hear_call(node, message);
    if (ClusterClock::is_probe(message)) return on_clock_probe(node, message);
    cluster::founding::Message heard;
    if (!cluster::founding::decode_message(message, heard)) return peers_->refuse(node);
    if (own_data_ && !founding_->directory()) return;
    founding_->on_message(node, heard, clock_.now());
    return carry_out();
  }
  if (kind == LinkClass::bulk) return hear_call(node, message);
  NodeMail mail;
  if (!decode_mail(message, mail)) return peers_->refuse(node);
  if (const auto* const greeting = std::get_if<mail::Greeting>(&mail)) {
    liveness_.on_greeting(node, greeting->shards);
  } else if (const cluster::DirectoryMember* const known = liveness_.accepted(node)) {
    on_mail(node, known->number, mail, message.size());
  }
}

void NodeCluster::on_mail(const NodeId& node, MemberNumber peer, NodeMail& mail,
                          std::size_t bytes) {
  if (const auto* const routes = std::get_if<mail::Routes>(&mail)) {
    const bool is_complete = sync_.receive(peer, routes->news);
    if (routes_.take_wrong(peer)) {
      log(Severity::error, "routes of a node are not what it wants, and are asked for anew",
          {{"number", peer}, {"node", to_text(node)}});
      traffic_.send(node, encode_mail(mail::RoutesAsk{0}));
    }
    if (!is_complete) return;
    forget_routes();
    if (!routes->news.empty())
      log(Severity::notice, "peer known", {{"number", peer}, {"node", to_text(node)}});
    states().told(peer);
    use_view();
  } else if (const auto* const ask = std::get_if<mail::RoutesAsk>(&mail)) {
    if (ask->of == 0 || states().can_tell_of(ask->of)) send_route_table(peer, ask->of);
  } else if (const auto* const others = std::get_if<mail::RoutesOf>(&mail)) {
    if (others->of != states().unheard() || !sync_.receive_answer(peer, *others, now())) return;
    forget_routes();
    log(Severity::notice, "dead member known", {{"number", others->of}, {"by", to_text(node)}});
    states().heard_of(others->of);
    use_view();
  } else if (const auto* const placed = std::get_if<mail::Placed>(&mail)) {
    cluster::founding::Told told;
    if (!cluster::decode_directory(placed->directory, told.directory)) {
      return peers_->refuse(node);
    }
    if (!told.directory.is_replicated()) states().placed(peer, cluster::homes_of(told.directory));
    founding_->on_message(node, told, clock_.now());
    carry_out();
  } else if (std::holds_alternative<mail::OnlyLaneRoutes>(mail)) {
    states().has_only_lane_routes(peer);
    use_view();
  } else if (const auto* const busy = std::get_if<mail::Busy>(&mail)) {
    traffic_.said(node, busy->is_busy);
    use_view();
  } else if (const auto* const moving = std::get_if<mail::Moving>(&mail)) {
    const bool is_read =
        !moves_ || moves_->on_message(peer, moving->message, traffic_.clock_of(node));
    if (!is_read) peers_->refuse(node);
  } else if (const auto* const leading = std::get_if<mail::Leading>(&mail)) {
    const bool is_read =
        replication_ == nullptr || replication_->core().on_mail(peer, leading->message);
    if (!is_read) peers_->refuse(node);
  } else {
    put_far(node, std::move(std::get<mail::Hops>(mail)), bytes);
  }
}

void NodeCluster::put_far(const NodeId& node, mail::Hops&& mail, std::size_t bytes) {
  if (mail.shard >= shards_) return peers_->refuse(node);
  const StoreMillis sent_at = traffic_.clock_of(node).when(mail.sent_at, host_->store_now());
  const std::size_t open = traffic_.came(node, mail.shard, bytes);
  std::function<void()> done;
  if (open != 0) {
    done = [this, node, open] {
      asio::post(context_, [this, node, open] { traffic_.worked_off(node, open); });
    };
  }
  host_->put_far({std::move(mail), sent_at, traffic_.unreadable(node), member(node)->number},
                 std::move(done));
}

// First our shards count it in: a fence from then on goes there, too. Then it gets what there is.
void NodeCluster::on_greeted(MemberNumber peer) {
  if (replication_ != nullptr) replication_->core().meet(peer);
  use_view([this, peer] { asio::post(context_, [this, peer] { send_route_table(peer, 0); }); });
}

void NodeCluster::send_route_table(MemberNumber peer, MemberNumber of) {
  {
    const std::lock_guard lock{mutex_};
    // The peer must know whether the routes include those of lanes that are moving here.
    if (of == 0)
      put(peer, encode_mail(mail::Placed{cluster::encode_directory(*founding_->directory())}));
    sync_.begin_table(peer, of);
    if (of == 0 && replication_ != nullptr &&
        founding_->directory()->supports(feature::lane_route_tables))
      sync_.describe_table(peer);
  }
  send_route_step();
}

void NodeCluster::send_route_step() {
  std::unique_lock lock{mutex_};
  const auto sent =
      sync_.send_step([this](MemberNumber peer) { return traffic_.is_near_mark(node_of(peer)); });
  lock.unlock();
  if (!sent) return;
  const NodeId node = node_of(sent->peer);
  flush();
  traffic_.mark(node, sent->bytes);
  asio::post(context_, [this] { send_route_step(); });
}

void NodeCluster::forget_routes() {
  if (sync_.forget_step()) asio::post(context_, [this] { forget_routes(); });
}

void NodeCluster::use_view(std::function<void()> done) {
  facts_changed_ = true;
  ClusterView view = states().view();
  view.losses = losses_;
  slow_ = traffic_.slow();
  for (const NodeId& node : slow_) {
    if (const auto* const known = member(node)) view.slow.push_back(known->number);
  }
  std::set<MemberNumber> reachable;
  view.each_node([&](MemberNumber member) { reachable.insert(member); });
  ++views_open_;
  host_->use_view(view, [this, done = std::move(done)] {
    --views_open_;
    done();
  });
  if (moves_) moves_->on_peers(std::move(reachable));
}

// ---- what is sent ------------------------------------------------------------------------------

// REQUIRES: mutex_ is held: what is in the outbox is in order.
void NodeCluster::put(MemberNumber to, Bytes mail) {
  if (outbox_.empty()) asio::post(context_, [this] { flush(); });
  outbox_.emplace_back(to, std::move(mail));
}

// A shard that has not heard yet that the link was lost may go on behind what was lost with it.
void NodeCluster::send(Place place, std::uint32_t losses, std::vector<Hop>& hops, StoreMillis now) {
  std::vector<Bytes> mails =
      encode_hops(place, now, hops, supports(format_version(), feature::joined_appends));
  const std::lock_guard lock{mutex_};
  sync_.send_updates();
  // Adds no entry: the cluster's thread, as the only one that writes there, reads without the lock.
  const auto counted = losses_.find(member_of(place));
  if (losses != (counted == losses_.end() ? 0 : counted->second)) return;
  for (Bytes& mail : mails) put(member_of(place), std::move(mail));
}

void NodeCluster::flush() {
  std::vector<std::pair<MemberNumber, Bytes>> mails;
  {
    const std::lock_guard lock{mutex_};
    std::swap(mails, outbox_);
  }
  const auto& directory = founding_->directory();
  for (auto& [to, mail] : mails) {
    const cluster::DirectoryMember* const known = directory->find(to);
    if (known == nullptr || !is_linked(known->at.node)) continue;
    traffic_.send(known->at.node, std::move(mail));
  }
}

// ---- requests of the HTTP interface ------------------------------------------------------------

void NodeCluster::ask(MemberNumber to, passed::Request request, NodeCalls::Told told) {
  asio::post(context_, [this, to, request = std::move(request), told = std::move(told)]() mutable {
    const cluster::DirectoryMember* const known = founding_->directory()->find(to);
    if (known == nullptr) return told(std::nullopt);
    calls_.ask(known->at.node, is_linked(known->at.node), std::move(request), std::move(told),
               clock_.now());
  });
}

void NodeCluster::hear_call(const NodeId& node, BytesView message) {
  if (FrameLinks::is_piece(message)) {
    if (!clock_.is_settled()) return;
    const cluster::DirectoryMember* const known = replication_ != nullptr ? member(node) : nullptr;
    if (known != nullptr && !replication_->on_piece(known->number, message)) peers_->refuse(node);
    return;
  }
  PassedCall call;
  if (!decode_variant(message, call)) return peers_->refuse(node);
  if (auto* const response = std::get_if<passed::Response>(&call)) {
    return calls_.answered(node, std::move(*response));
  }
  auto& request = std::get<passed::Request>(call);
  if (host_ == nullptr || member(node) == nullptr) {
    HttpResponse refusal = refuse(503, passed::is_starting);
    return calls_.answer(
        node,
        {request.number, refusal.status, std::move(refusal.body), {}, std::move(refusal.type)});
  }
  host_->answer_passed(std::move(request), [this, node](auto response) {
    asio::post(context_, [this, node, response = std::move(response)]() mutable {
      calls_.answer(node, std::move(response));
    });
  });
}

}  // namespace naru::broker
