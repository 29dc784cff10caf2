// broker/peers/peer_core_mail.cpp
//
// The messages that PeerCore receives and sends.
#include "broker/peers/peer_core.hpp"
#include "broker/peers/replication_driver.hpp"
#include "broker/session/peer/cluster_clock.hpp"
#include "cluster/lanes/lane_places.hpp"
#include "storage/base/invariant.hpp"

namespace naru::broker {

using cluster::DirectoryMember, cluster::LinkClass;

// ---- receiving ---------------------------------------------------------------------------------

bool PeerCore::on_message(const NodeId& node, LinkClass kind, BytesView message) {
  if (kind == LinkClass::data) {
    NodeMail mail;
    if (!decode_mail(message, mail)) {
      links_.refuse_links(node);
    } else if (const auto* const greeting = std::get_if<mail::Greeting>(&mail)) {
      liveness_.on_greeting(node, greeting->shards);
    } else if (const DirectoryMember* const known = liveness_.accepted(node)) {
      on_mail(*known, mail, message.size());
    }
  } else if (FrameLinks::is_piece(message)) {
    on_frame_piece(node, message);
  } else if (kind == LinkClass::control && ClusterClock::is_probe(message)) {
    on_clock_probe(node, message);
  } else {
    return false;
  }
  return true;
}

void PeerCore::on_clock_probe(const NodeId& node, BytesView probe) {
  const DirectoryMember* const peer = member(node);
  const Bytes reply = peer == nullptr ? Bytes{} : host_.receive_probe(peer->number, probe);
  if (!reply.empty()) links_.send_on_link(node, LinkClass::control, reply);
}

void PeerCore::on_frame_piece(const NodeId& node, BytesView piece) {
  if (!host_.is_clock_settled()) return;
  const DirectoryMember* const known = replication_ != nullptr ? member(node) : nullptr;
  if (known != nullptr && !replication_->on_piece(known->number, piece)) links_.refuse_links(node);
}

void PeerCore::on_mail(const DirectoryMember& from, NodeMail& mail, std::size_t bytes) {
  // Copies, because the mail can replace the directory that holds `from`.
  const MemberNumber peer = from.number;
  const cluster::NodeAt at = from.at;
  const NodeId& node = at.node;
  if (const auto* const routes = std::get_if<mail::Routes>(&mail)) {
    on_routes(peer, at, *routes);
  } else if (const auto* const ask = std::get_if<mail::RoutesAsk>(&mail)) {
    if (ask->of == 0 || states().can_tell_of(ask->of)) send_route_table(peer, ask->of);
  } else if (const auto* const others = std::get_if<mail::RoutesOf>(&mail)) {
    if (others->of != states().unheard() || !sync_.receive_answer(peer, *others, now())) return;
    forget_routes();
    host_.report({PeerEvent::Kind::dead_member_known, others->of, at});
    states().heard_of(others->of);
    use_view();
  } else if (const auto* const placed = std::get_if<mail::Placed>(&mail)) {
    cluster::Directory directory;
    if (!cluster::decode_directory(placed->directory, directory)) return links_.refuse_links(node);
    if (!directory.is_replicated()) states().placed(peer, cluster::homes_of(directory));
    host_.on_peer_directory(node, std::move(directory));
  } else if (std::holds_alternative<mail::OnlyLaneRoutes>(mail)) {
    states().has_only_lane_routes(peer);
    use_view();
  } else if (const auto* const busy = std::get_if<mail::Busy>(&mail)) {
    traffic_.said(node, busy->is_busy);
    use_view();
  } else if (const auto* const moving = std::get_if<mail::Moving>(&mail)) {
    if (mover_ != nullptr && !mover_->on_message(peer, moving->message, traffic_.clock_of(node)))
      links_.refuse_links(node);
  } else if (const auto* const leading = std::get_if<mail::Leading>(&mail)) {
    if (replication_ != nullptr && !replication_->core().on_mail(peer, leading->message))
      links_.refuse_links(node);
  } else {
    put_far(node, peer, std::move(std::get<mail::Hops>(mail)), bytes);
  }
}

void PeerCore::on_routes(MemberNumber peer, const cluster::NodeAt& at, const mail::Routes& routes) {
  const bool is_complete = sync_.receive(peer, routes.news);
  if (routes_.take_wrong(peer)) {
    host_.report({PeerEvent::Kind::wrong_routes, peer, at});
    traffic_.send(at.node, encode_mail(mail::RoutesAsk{0}));
  }
  if (!is_complete) return;
  forget_routes();
  if (!routes.news.empty()) host_.report({PeerEvent::Kind::known, peer, at});
  states().told(peer);
  use_view();
}

void PeerCore::put_far(const NodeId& node, MemberNumber peer, mail::Hops&& mail,
                       std::size_t bytes) {
  if (mail.shard >= shard_count_) return links_.refuse_links(node);
  const StoreMillis sent_at = traffic_.clock_of(node).when(mail.sent_at, shards_->store_now());
  const std::size_t open = traffic_.came(node, mail.shard, bytes);
  std::function<void()> done;
  if (open != 0) {
    done = [this, node, open] {
      host_.post([this, node, open] { traffic_.worked_off(node, open); });
    };
  }
  shards_->put_far({std::move(mail), sent_at, traffic_.unreadable(node), peer}, std::move(done));
}

// ---- routes ------------------------------------------------------------------------------------

void PeerCore::send_route_table(MemberNumber peer, MemberNumber of) {
  {
    const OutboxLock lock{*this};
    const cluster::Directory& directory = *host_.directory();
    // The peer must know whether the routes include those of lanes that are moving here.
    if (of == 0) put(peer, encode_mail(mail::Placed{cluster::encode_directory(directory)}));
    sync_.begin_table(peer, of);
    if (of == 0 && replication_ != nullptr) sync_.describe_table(peer);
  }
  send_route_step();
}

void PeerCore::send_route_step() {
  const auto sent = [this] {
    const OutboxLock lock{*this};
    return sync_.send_step(
        [this](MemberNumber peer) { return traffic_.is_near_mark(node_of(peer)); });
  }();
  if (!sent) return;
  const NodeId node = node_of(sent->peer);
  flush();
  traffic_.mark(node, sent->bytes);
  host_.post([this] { send_route_step(); });
}

void PeerCore::send_route_checksum() {
  if (!is_serving()) return;
  const OutboxLock lock{*this};
  sync_.send_updates(true);
}

// The peers accept no publishes until they have the routes of the lanes that have arrived here.
void PeerCore::confirm_lanes() {
  const OutboxLock lock{*this};
  sync_.confirm_lanes();
}

void PeerCore::forget_routes() {
  if (sync_.forget_step()) host_.post([this] { forget_routes(); });
}

// ---- sending -----------------------------------------------------------------------------------

void PeerCore::put(MemberNumber to, Bytes mail) {
  NARU_INVARIANT(is_locked_);
  if (outbox_.empty()) host_.post([this] { flush(); });
  outbox_.emplace_back(to, std::move(mail));
}

void PeerCore::send(Place place, std::uint32_t losses, const std::vector<Hop>& hops,
                    StoreMillis now) {
  std::vector<Bytes> mails = encode_hops(place, now, hops);
  const OutboxLock lock{*this};
  sync_.send_updates();
  // Must not add an entry, because the cluster's thread reads the map without the lock.
  const auto counted = losses_.find(member_of(place));
  const std::uint32_t current = counted == losses_.end() ? 0 : counted->second;
  if (losses != current) {
    NARU_INVARIANT(losses < current);  // A shard's count comes from an earlier view.
    return;
  }
  for (Bytes& mail : mails) put(member_of(place), std::move(mail));
}

void PeerCore::send_in_order(MemberNumber to, Bytes mail) {
  const OutboxLock lock{*this};
  sync_.send_updates();
  put(to, std::move(mail));
}

void PeerCore::send_direct(MemberNumber to, Bytes mail) {
  const DirectoryMember* const known = host_.directory()->find(to);
  if (known != nullptr && is_linked(known->at.node)) traffic_.send(known->at.node, std::move(mail));
}

void PeerCore::flush() {
  std::vector<std::pair<MemberNumber, Bytes>> mails;
  {
    const OutboxLock lock{*this};
    std::swap(mails, outbox_);
  }
  for (auto& [to, mail] : mails) send_direct(to, std::move(mail));
}

}  // namespace naru::broker
