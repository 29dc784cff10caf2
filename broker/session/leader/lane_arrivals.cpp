// LaneClients' part that gives connections their turn: one client id is connected once.

#include <algorithm>
#include <utility>

#include "broker/session/context/bridge_lock_id.hpp"
#include "broker/session/context/planted_fault.hpp"
#include "broker/session/leader/lane_parts.hpp"
#include "broker/session/leader/session_owner.hpp"
#include "cluster/lanes/lane_id.hpp"
#include "storage/base/limits.hpp"

namespace naru::broker {

void LaneClients::on(hop::Attach& attach) {
  Clients& clients = clients_.of(attach.client_id);
  const auto busy = clients.busy.find(attach.client_id);
  if (busy != clients.busy.end()) return line_up(busy->second, attach);
  if (stays_beside(attach)) return;
  if (is_bridge_lock(attach.client_id, attach.address) && find(attach.client_id) != nullptr) {
    const hop::Attached is_held{attach.connection, hop::AttachResult::overtaken, false, 0, 0};
    return context_.to_front(attach.connection, is_held);
  }
  if (!waits_for_goodbye(attach)) attach_now(attach);
}

// The newest is to have the client id in the end, so it is the oldest that makes room.
void LaneClients::line_up(std::deque<ClientHop>& waiting, hop::Attach& attach) {
  const auto is_attach = [](const ClientHop& hop) {
    return std::holds_alternative<hop::Attach>(hop);
  };
  waiting.emplace_back(std::move(attach));
  if (std::cmp_less_equal(std::ranges::count_if(waiting, is_attach), limits::waiting_connections)) {
    return;
  }
  const auto oldest = std::ranges::find_if(waiting, is_attach);
  const ConnectionId connection = std::get<hop::Attach>(*oldest).connection;
  waiting.erase(oldest);
  context_.to_front(connection,
                    hop::Attached{connection, hop::AttachResult::overtaken, false, 0, 0});
}

ReconnectTracker::Arrival LaneClients::arrival_of(const hop::Attach& attach) const {
  const bool is_verified = (attach.protocol & storage::unverified_user) == 0;
  return {attach.client_id, attach.identity,
          attach.address,   context_.store_now,
          context_.wall,    is_verified ? BytesView{attach.identity} : BytesView{}};
}

void LaneClients::take_over(const Presence& older, const hop::Attach& attach) {
  ++context_.counters.takeovers;
  parts_.reconnects.on_takeover(arrival_of(attach), older.address);
  context_.to_front(older.connection, hop::Evict{older.connection, taken_over});
}

bool LaneClients::stays_beside(hop::Attach& attach) {
  if ((attach.protocol & hop::spares_session) == 0) return false;
  LaneState& lane = context_.led(cluster::lane_of(attach.client_id));
  const Client* const client = lane.find_client(attach.client_id);
  if (client == nullptr || !client->session || client->row.identity != attach.identity)
    return false;
  context_.to_front(attach.connection, hop::Attached{attach.connection, hop::AttachResult::beside,
                                                     false, 0, next_epoch(lane)});
  return true;
}

bool LaneClients::waits_for_goodbye(hop::Attach& attach) {
  Clients& clients = clients_.of(attach.client_id);
  const auto parting = clients.parting.find(attach.client_id);
  if (parting != clients.parting.end()) return line_up(parting->second, attach), true;
  const Presence* const there = find(attach.client_id);
  if (there == nullptr || excludes_user(context_.settings, *there, attach.identity)) return false;
  const Place front = place_of(there->connection);
  if (member_of(front) == context_.settings.cluster.member) return false;
  take_over(*there, attach);
  const Bytes client_id = attach.client_id;
  clients.parting[client_id].emplace_back(std::move(attach));
  return true;
}

void LaneClients::on(hop::Detach& detach) {
  Clients& clients = clients_.of(detach.client_id);
  const auto busy = clients.busy.find(detach.client_id);
  if (busy != clients.busy.end()) return busy->second.emplace_back(std::move(detach)), void();
  const auto parting = clients.parting.find(detach.client_id);
  const Presence* const there = find(detach.client_id);
  const bool parts = there != nullptr && there->connection == detach.connection;
  if (parting != clients.parting.end() && !parts) {  // It has come in behind the one that parts.
    return parting->second.emplace_back(std::move(detach)), void();
  }
  detach_now(detach);
}

// Whoever came in here meanwhile has the client id.
void LaneClients::on(hop::Present& present) {
  hop::Attach& attach = present.as;
  const Presence* const known = find(attach.client_id);
  if (known != nullptr && known->connection == attach.connection) {
    const auto accepted = hop::AttachResult::accepted;
    return context_.to_front(attach.connection,
                             hop::Attached{attach.connection, accepted, false, 0, known->epoch});
  }
  if (stays_beside(attach)) return;
  if (known == nullptr && !is_busy(attach.client_id)) {
    attach_now(attach);
    return context_.notify(&DeviceEvents::on_resumed, attach.client_id);
  }
  ++context_.counters.takeovers;
  context_.to_front(attach.connection, hop::Evict{attach.connection, taken_over});
}

void LaneClients::lose(MemberNumber node) {
  if (context_.settings.planted == PlantedFault::keep_lost_clients) return;
  // Who waited to come in there has been turned away meanwhile.
  const auto is_gone = [&](const ClientHop& hop) {
    const auto* const attach = std::get_if<hop::Attach>(&hop);
    const auto* const resume = std::get_if<hop::Resume>(&hop);
    if (resume != nullptr) return member_of(place_of(resume->as.connection)) == node;
    return attach != nullptr && member_of(place_of(attach->connection)) == node;
  };
  std::vector<hop::Detach> lost;
  clients_.each([&](Clients& clients) {
    for (auto& [client_id, waiting] : clients.busy) std::erase_if(waiting, is_gone);
    for (auto& [client_id, waiting] : clients.parting) std::erase_if(waiting, is_gone);
    // The front sends a new Resume, and would take the answer to this one for that one's.
    std::erase_if(clients.resuming, [&](const auto& each) {
      return member_of(place_of(each.second.as.connection)) == node;
    });

    for (const auto& presence : clients.present) {
      if (member_of(place_of(presence->connection)) != node) continue;
      lost.push_back({presence->connection, presence->client_id, true, node_stopped, std::nullopt});
    }
  });
  std::ranges::sort(lost, {}, &hop::Detach::connection);
  for (hop::Detach& each : lost) {
    if (context_.closed.test(cluster::lane_of(each.client_id))) {  // It waits there.
      context_.output.hops[context_.settings.place()].emplace_back(std::move(each));
    } else {
      on(each);
    }
  }
}

bool LaneClients::has_busy_group() const {
  bool has_group = false;
  clients_.each([&](const Clients& clients) {
    for (const auto& [client_id, waiting] : clients.busy)
      has_group = has_group || is_group(client_id);
  });
  return has_group;
}

// The record of this client is committed, or has failed: what waited for it goes on.
void LaneClients::settle(const Bytes& client_id) {
  Clients& clients = clients_.of(client_id);
  auto busy = clients.busy.find(client_id);
  if (busy == clients.busy.end()) return;
  std::deque<ClientHop> waiting = std::move(busy->second);
  clients.busy.erase(busy);
  while (!waiting.empty()) {
    ClientHop next = std::move(waiting.front());
    waiting.pop_front();
    go_on(next);
  }
}

void LaneClients::go_on(ClientHop& hop) {
  if (auto* const attach = std::get_if<hop::Attach>(&hop)) return on(*attach);
  if (auto* const detach = std::get_if<hop::Detach>(&hop)) return on(*detach);
  if (auto* const resume = std::get_if<hop::Resume>(&hop)) return on(*resume);
  if (auto* const again = std::get_if<hop::DetachAgain>(&hop)) return on(*again);
  parts_.groups.on(std::get<hop::GroupMember>(hop));
}

}  // namespace naru::broker
