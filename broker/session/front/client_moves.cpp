// broker/session/front/client_moves.cpp
#include "broker/session/front/client_moves.hpp"

#include <vector>

#include "broker/session/front/front.hpp"

namespace naru::broker {
namespace {

// Returns true for a connection that would not return through a load balancer, or that others
// depend on.
bool belongs_to_this_node(const Connection& c) {
  const bool is_https = c.peer.names && c.peer.names->is_https;
  const bool serves_devices = c.gateway && !c.gateway->devices.empty();
  return c.peer.address == "unix" || is_https || c.access.is_claim() || c.handshake.is_bridge ||
         serves_devices;
}

bool holds_messages(const Connection& c) {
  return c.outbound.window.in_flight() != 0 || !c.outbound.waiting.empty() ||
         !c.inbound.unreleased.empty();
}

}  // namespace

std::size_t move_clients(Front& front, std::size_t count_max,
                         const std::function<bool(const Connection&)>& is_chosen) {
  constexpr auto reason = static_cast<std::uint8_t>(mqtt::ReasonCode::use_another_server);
  std::vector<ConnectionId> chosen;
  for (const auto& c : front.connections()) {
    if (chosen.size() == count_max) break;
    if (!c->peer.own_bridge && !c->is_closing() && is_chosen(*c)) chosen.push_back(c->id);
  }
  for (const ConnectionId id : chosen) front.disconnector().on(hop::Evict{id, reason});
  return chosen.size();
}

std::size_t count_undrained(const Front& front) {
  std::size_t count = 0;
  for (const auto& c : front.connections()) count += !c->peer.own_bridge;
  return count;
}

MoveCost move_cost(const Connection& c, StoreMillis since) {
  if (!c.is_live() || c.handshake.accepted_at >= since || belongs_to_this_node(c))
    return MoveCost::too_much;
  // It would return under another id, which cancels no will and resumes no session.
  if (c.handshake.client_id_assigned && (c.handshake.has_will || c.is_persistent()))
    return MoveCost::too_much;
  if (c.is_persistent()) return MoveCost::nothing;
  if (holds_messages(c)) return MoveCost::too_much;
  return c.subscriptions.filters.size() == 0 ? MoveCost::nothing : MoveCost::live_messages;
}

void add_client_counts(const Front& front, StoreMillis since, ClientCounts& counts) {
  for (const auto& c : front.connections()) {
    if (!c->is_live() || c->peer.own_bridge) continue;
    ++counts.connections;
    counts.movable += move_cost(*c, since) != MoveCost::too_much;
    counts.recent += c->handshake.accepted_at >= since;
  }
}

}  // namespace naru::broker
