#include "broker/app/cluster/node_calls.hpp"

#include <utility>

#include "storage/base/tagged.hpp"

namespace naru::broker {

using cluster::NodeId;

void NodeCalls::opened(const NodeId& node, Instant now) {
  peers_.try_emplace(node);
  for (Early& each : std::exchange(early_, {})) {
    if (each.node != node) {
      early_.push_back(std::move(each));
    } else {
      ask(node, true, std::move(each.request), std::move(each.told), now);
    }
  }
}

void NodeCalls::lost(const NodeId& node) {
  const auto peer = peers_.extract(node);
  if (peer.empty()) return;
  for (const auto& [number, call] : peer.mapped().calls) call.told(std::nullopt);
}

void NodeCalls::lose_all() {
  while (!peers_.empty()) lost(NodeId{peers_.begin()->first});
  for (const Early& each : std::exchange(early_, {})) each.told(std::nullopt);
}

void NodeCalls::ask(const NodeId& node, bool is_coming, passed::Request request, Told told,
                    Instant now) {
  const auto peer = peers_.find(node);
  if (peer == peers_.end() && is_coming) {
    return early_.push_back({node, std::move(request), std::move(told), now + link_time});
  }
  if (peer == peers_.end()) return told(std::nullopt);
  request.number = ++last_number_;
  peer->second.calls.emplace(request.number, Call{std::move(told), now + call_time});
  say(node, peer->second, std::move(request));
}

void NodeCalls::answer(const NodeId& node, passed::Response response) {
  const auto peer = peers_.find(node);
  if (peer != peers_.end()) say(node, peer->second, std::move(response));
}

void NodeCalls::answered(const NodeId& node, passed::Response response) {
  const auto peer = peers_.find(node);
  if (peer == peers_.end()) return;
  const auto call = peer->second.calls.extract(response.number);
  if (!call.empty()) call.mapped().told(std::move(response));
}

void NodeCalls::on_time(Instant now) {
  while (!early_.empty() && now >= early_.front().until) {
    const Early missed = std::move(early_.front());
    early_.pop_front();
    missed.told(std::nullopt);
  }
  for (auto& [node, peer] : peers_) {
    send_on(node, peer);
    // Numbers rise, and each has as long as the others.
    while (!peer.calls.empty() && now >= peer.calls.begin()->second.until) {
      const auto call = peer.calls.extract(peer.calls.begin());
      call.mapped().told(std::nullopt);
    }
  }
}

void NodeCalls::say(const NodeId& node, Peer& peer, const PassedCall& call) {
  encode_variant(call, peer.unsent.emplace_back());
  send_on(node, peer);
}

void NodeCalls::send_on(const NodeId& node, Peer& peer) {
  while (!peer.unsent.empty() && send_(node, peer.unsent.front())) peer.unsent.pop_front();
}

}  // namespace naru::broker
