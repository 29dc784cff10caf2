// broker/session/front/client_moves.cpp
#include "broker/session/front/client_moves.hpp"

#include <algorithm>
#include <vector>

#include "broker/session/front/front.hpp"
#include "broker/session/topics/result_topic.hpp"
#include "storage/base/crc32c.hpp"

namespace naru::broker {
namespace {

// Returns true for a connection that would not return through a load balancer, or that others
// depend on.
bool belongs_to_this_node(const Connection& c, const FleetSettings& fleet) {
  const bool is_https = c.peer.names && c.peer.names->is_https;
  const bool serves_devices =
      (c.gateway && !c.gateway->devices.empty()) ||
      (fleet.result_topics &&
       std::ranges::count(*fleet.result_topics, BytesView{c.client_id}, &ResultTopic::via) != 0);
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

MoveCost move_cost(const Connection& c, const FleetSettings& fleet, StoreMillis since) {
  if (!c.is_live() || c.handshake.accepted_at >= since || belongs_to_this_node(c, fleet))
    return MoveCost::too_much;
  // It would return under another id, which cancels no will and resumes no session.
  if (c.handshake.client_id_assigned && (c.handshake.has_will || c.is_persistent()))
    return MoveCost::too_much;
  if (c.is_persistent()) return MoveCost::nothing;
  if (holds_messages(c)) return MoveCost::too_much;
  return c.subscriptions.filters.size() == 0 ? MoveCost::nothing : MoveCost::live_messages;
}

std::uint32_t checksum_of_client(const Connection& c) { return crc32c(c.client_id); }

void add_client_counts(const Front& front, const FleetSettings& fleet, StoreMillis since,
                       const MovedClients& moved, ClientCounts& counts) {
  for (const auto& c : front.connections()) {
    if (!c->is_live() || c->peer.own_bridge) continue;
    ++counts.connections;
    counts.movable += move_cost(*c, fleet, since) != MoveCost::too_much;
    counts.returned += c->handshake.accepted_at >= since &&
                       (c->handshake.client_id_assigned || moved.contains(checksum_of_client(*c)));
  }
}

}  // namespace naru::broker
