// NodeCluster's part that speaks with its peers.

#include "broker/app/cluster/node_cluster.hpp"

#include <utility>

#include <boost/asio/post.hpp>

#include "broker/config/join/join_offer.hpp"
#include "broker/net/http/reply.hpp"
#include "cluster/net/addresses.hpp"
#include "storage/base/log.hpp"
#include "storage/base/tagged.hpp"

namespace naru::broker {

namespace asio = boost::asio;
using cluster::Address, cluster::LinkClass, cluster::NodeId;

// ---- peers -------------------------------------------------------------------------------------

void NodeCluster::peer_opened(const NodeId& node, LinkClass kind, std::uint32_t) {
  core_.on_link_opened(node, kind);
  if (kind == LinkClass::control) {
    const auto& members = gossip_->membership().members();
    const auto found = members.find(node);
    const Address address = found == members.end() ? Address{} : found->second.row.address;
    founding_->on_peer({{node, address}, finder_.place_in_list(address)}, clock_.now());
    carry_out();
  } else if (kind == LinkClass::bulk) {
    calls_.opened(node, clock_.now());
  }
}

void NodeCluster::peer_lost(const NodeId& node, LinkClass kind) {
  core_.on_link_lost(node, kind);
  if (kind == LinkClass::control) {
    founding_->on_peer_gone(node);
    carry_out();
  } else if (kind == LinkClass::bulk) {
    calls_.lost(node);
  }
}

void NodeCluster::link_reset(const NodeId& node) {
  gossip_->with(
      [&](cluster::Membership& membership, Instant now) { membership.suspect_link(node, now); });
  core_.on_link_reset(node);
}

void NodeCluster::peer_message(const NodeId& node, LinkClass kind, BytesView message) {
  if (core_.on_message(node, kind, message)) return;
  if (kind == LinkClass::bulk) return hear_call(node, message);
  cluster::founding::Message heard;
  if (!cluster::founding::decode_message(message, heard)) return peers_->refuse(node);
  if (own_data_ && !founding_->directory()) return;
  founding_->on_message(node, heard, clock_.now());
  carry_out();
}

void NodeCluster::join_requested(const cluster::JoinRequest& request) {
  const auto done = [this, number = request.number](Bytes reply) {
    asio::post(context_,
               [this, number, reply = std::move(reply)] { peers_->answer_join(number, reply); });
  };
  if (host_ != nullptr) return host_->answer_join(request, done);
  done(encode_join_reply(JoinRefusal{"the node is starting, or is not a member; try again"}));
}

// ---- for PeerCore ------------------------------------------------------------------------------

void NodeCluster::post(std::function<void()> work) { asio::post(context_, std::move(work)); }

bool NodeCluster::reports_hang(const NodeId& node) const {
  const auto& members = gossip_->membership().members();
  const auto found = members.find(node);
  if (found == members.end()) return false;
  const cluster::Health& health = found->second.row.health;
  return health.number != 0 && !health.serving;
}

void NodeCluster::report(const PeerEvent& event) {
  const MemberNumber number = event.number;
  const std::string node = to_text(event.at.node);
  switch (event.kind) {
    case PeerEvent::Kind::known:
      return log(Severity::notice, "peer known", {{"number", number}, {"node", node}});
    case PeerEvent::Kind::lost:
      return log(Severity::notice, "peer lost", {{"number", number}, {"node", node}});
    case PeerEvent::Kind::hangs:
      return log(Severity::warning, "member hangs",
                 {{"number", number}, {"node", node}, {"address", to_text(event.at.address)}});
    case PeerEvent::Kind::out_of_reach:
      return log(Severity::warning, "member out of reach",
                 {{"number", number}, {"address", to_text(event.at.address)}});
    case PeerEvent::Kind::wrong_routes:
      return log(Severity::error, "routes of a node are not what it wants, and are asked for anew",
                 {{"number", number}, {"node", node}});
    case PeerEvent::Kind::dead_member_known:
      return log(Severity::notice, "dead member known", {{"number", number}, {"by", node}});
  }
}

// ---- requests of the HTTP interface ------------------------------------------------------------

void NodeCluster::ask(MemberNumber to, passed::Request request, NodeCalls::Told told) {
  asio::post(context_, [this, to, request = std::move(request), told = std::move(told)]() mutable {
    const cluster::DirectoryMember* const known = founding_->directory()->find(to);
    if (known == nullptr) return told(std::nullopt);
    calls_.ask(known->at.node, core_.is_linked(known->at.node), std::move(request), std::move(told),
               clock_.now());
  });
}

void NodeCluster::hear_call(const NodeId& node, BytesView message) {
  PassedCall call;
  if (!decode_variant(message, call)) return peers_->refuse(node);
  if (auto* const response = std::get_if<passed::Response>(&call)) {
    return calls_.answered(node, std::move(*response));
  }
  auto& request = std::get<passed::Request>(call);
  if (host_ == nullptr || core_.member(node) == nullptr) {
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
