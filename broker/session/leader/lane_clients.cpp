#include "broker/session/leader/lane_clients.hpp"

#include <algorithm>
#include <utility>

#include "broker/session/context/device_names.hpp"
#include "broker/session/context/planted_fault.hpp"
#include "broker/session/hop/state_request.hpp"
#include "broker/session/hop/subscription_options.hpp"
#include "broker/session/leader/lane_parts.hpp"
#include "broker/session/leader/session_owner.hpp"
#include "cluster/lanes/lane_id.hpp"

namespace naru::broker {

using namespace storage;  // NOLINT: the records are the vocabulary of this file.

namespace {
constexpr std::uint8_t sent_elsewhere = 0x9c;

// Deltas and jobs are not queued, so a session that resumes gets the current ones.
void request_instructions(LaneContext& context, const Session& session) {
  const auto may_bring_any = [](const FilterView& row) {
    return row.filter.starts_with("$state/") || row.filter.starts_with("$aws/");
  };
  if (std::ranges::none_of(session.filters, may_bring_any)) return;
  const BytesView device = device_of_client(context.settings.fleet, session.client_id);
  const LaneId lane = cluster::lane_of(device);
  if (has_state_topics(device) && context.settings.leader_of(lane) != nowhere)
    context.to_leader_of(lane, request_for_instructions(device));
}

// The queue checks max_inflight_bytes itself, so that a reload applies to it at once.
WindowLimits window_of(const ShardSettings& settings, const Presence& presence) {
  const bool is_v5 = storage::protocol_level(presence.protocol) == 5;
  WindowLimits window = window_limits(settings, {presence.window, presence.keep_alive_s, is_v5});
  if (!window.follows_acks) window.bytes = 0;
  return window;
}

}  // namespace

void LaneClients::update_window(Session& session) {
  const Presence* const presence = find(session.client_id);
  if (presence != nullptr && presence->connection == session.connection)
    session.queue.set_limits(window_of(context_.settings, *presence));
}

void LaneClients::make_present(hop::Attach& attach, std::uint64_t epoch) {
  const auto window = std::min(attach.receive_maximum, context_.settings.max_inflight);
  Presence presence{attach.client_id,
                    attach.connection,
                    epoch,
                    attach.keep_alive_s,
                    window,
                    attach.protocol,
                    attach.clean_start,
                    context_.wall,
                    std::move(attach.address),
                    attach.identity};
  context_.notify(&DeviceEvents::on_connected, presence);
  Clients& clients = clients_.of(attach.client_id);
  const auto found = clients.present.find(attach.client_id);
  if (found != clients.present.end()) {
    **found = std::move(presence);
  } else {
    clients.add(std::move(presence));
  }
  const LaneId lane = cluster::lane_of(attach.client_id);
  context_.dues.cancel(DueKind::expiry, lane, attach.client_id);
  context_.dues.cancel(DueKind::will, lane, attach.client_id);
}

const Presence* LaneClients::find(BytesView client_id) const {
  Clients& clients = clients_.of(client_id);
  const auto found = clients.present.find(client_id);
  return found == clients.present.end() ? nullptr : found->get();
}

const LaneGateways& LaneClients::gateways() const { return parts_.gateways; }

const Presence* LaneClients::find_device(BytesView device) const {
  const LaneGateways::Attachment* const attachment = parts_.gateways.connecting(device);
  return attachment != nullptr ? &attachment->presence : find(device);
}

void LaneClients::Clients::add(Presence presence) {
  present.insert(std::make_unique<Presence>(std::move(presence)));
  in_order.clear();
}

void LaneClients::Clients::remove(PresenceSet::const_iterator presence) {
  present.erase(presence);
  in_order.clear();
}

std::span<const Presence* const> LaneClients::present_after(LaneId lane,
                                                            BytesView client_id) const {
  const Clients& clients = clients_[lane];
  const auto id_of = [](const Presence* each) { return BytesView{each->client_id}; };
  if (clients.in_order.empty()) {
    for (const auto& each : clients.present) clients.in_order.push_back(each.get());
    std::ranges::sort(clients.in_order, {}, id_of);
  }
  return {std::ranges::upper_bound(clients.in_order, client_id, {}, id_of), clients.in_order.end()};
}

bool LaneClients::begin_resend(BytesView client_id) {
  PresenceSet& present = clients_.of(client_id).present;
  const auto found = present.find(client_id);
  return found != present.end() && !std::exchange((*found)->has_resent, true);
}

void LaneClients::note_command_subscription(BytesView client_id, ConnectionId connection) {
  Clients& clients = clients_.of(client_id);
  const auto found = clients.present.find(client_id);
  if (found != clients.present.end() && (*found)->connection == connection)
    (*found)->takes_commands = true;
}

void LaneClients::note_held(BytesView client_id, ConnectionId connection) {
  PresenceSet& present = clients_.of(client_id).present;
  const auto found = present.find(client_id);
  if (found != present.end() && (*found)->connection == connection) (*found)->is_held = true;
}

Route LaneClients::route_of(LaneState& lane, BytesView client_id) const {
  const Client* const client = lane.find_client(client_id);
  if (client != nullptr && client->row.number != 0) {
    return {client->row.number, 0, lane.lane(), Route::Kind::session, 0};
  }
  const Presence* const presence = find(client_id);
  const ConnectionId connection = presence == nullptr ? 0 : presence->connection;
  return {connection, 0, place_of(connection), Route::Kind::connection, 0};
}

void LaneClients::part(LaneState& lane, Session& session) {
  lane.connect(session, 0);
  session.queue.detach();
  if (!session.work->deferred.empty()) {
    session.work.edit().deferred.clear();
    session.work.edit().deferred_bytes = 0;
  }
  parts_.groups.give_back_lent(lane, session);
  parts_.groups.tell_all(lane, session);
  session.free_unused();
}

// What a connection changes in its client's row, whether the session is new or goes on.
void LaneClients::connect_row(SessionRow& row, hop::Attach& attach, std::uint64_t epoch) {
  row.identity = attach.identity;
  row.protocol = attach.protocol;
  row.expiry_s = attach.expiry_s;
  row.connected = true;
  row.changed_at = context_.store_now;
  row.changed_wall = context_.wall;
  row.reason = 0;
  row.will = std::move(attach.will);
  row.will_due_at = 0;
  row.epoch = epoch;
}

namespace {

// longer: than we know it may stay connected, to a node that we cannot reach.
void disconnect_row(const LaneContext& context, SessionRow& row, std::uint8_t reason,
                    StoreMillis longer) {
  row.connected = false;
  row.changed_at = context.store_now + (row.expiry_s != 0 ? longer : 0);
  row.changed_wall = context.wall;
  row.reason = reason;
}

// Its node went away, and not the client: its will waits for it to come back.
bool is_in_grace(const SessionRow& row, StoreMillis now) {
  return row.will && !row.connected && row.reason == node_stopped && now < row.will_due_at;
}

// Set by note_clean_stop(); cleared when the client connects, resumes or is stored as offline.
bool has_clean_stop(const SessionRow& row) { return row.connected && row.reason == node_stopped; }

// An imported session has no epoch, and no owner until its first connection.
bool is_owned_session(const ShardSettings& settings, const Client* client) {
  return client != nullptr && client->row.number != 0 && client->row.epoch != 0 &&
         has_owner(settings, client->row);
}

// Another user may have taken the client id before its device had a certificate.
bool reclaims_client_id(const FleetSettings& fleet, const hop::Attach& attach) {
  return !attach.identity.empty() && (attach.protocol & unverified_user) == 0 &&
         certified_owner(fleet, attach.client_id) == attach.identity;
}

}  // namespace

void LaneClients::attach_now(hop::Attach& attach) {
  attach.protocol &= static_cast<std::uint8_t>(~hop::spares_session);  // It is not stored.
  LaneState& lane = context_.led(cluster::lane_of(attach.client_id));
  Client* const client = lane.find_client(attach.client_id);
  hop::Attached answer{attach.connection, hop::AttachResult::accepted, false, 0, 0};
  const bool has_session = client != nullptr && client->row.number != 0;
  const ShardSettings& settings = context_.settings;
  const Presence* const older = find(attach.client_id);
  const bool is_owned = is_owned_session(settings, client);
  const bool is_anothers = (is_owned && client->row.identity != attach.identity) ||
                           (older != nullptr && excludes_user(settings, *older, attach.identity));
  if (is_anothers && !reclaims_client_id(settings.fleet, attach)) {
    ++context_.counters.wrong_identity;
    answer.result = hop::AttachResult::wrong_identity;
    return context_.to_front(attach.connection, answer);
  }
  if (is_anothers) attach.clean_start = true;
  const bool makes_session = attach.expiry_s != 0 && (!has_session || attach.clean_start);
  if (makes_session && !context_.room.sessions) {
    ++context_.counters.refused_disk_full;
    answer.result = hop::AttachResult::no_space;
    return context_.to_front(attach.connection, answer);
  }
  const bool takes_over = settings.planted != PlantedFault::keep_older_connection;
  if (older != nullptr && takes_over) take_over(*older, attach);
  parts_.reconnects.on_connect(arrival_of(attach));
  // The owner keeps the session when it connects through a listener without authentication.
  if (is_owned) attach.protocol = protocol_level(attach.protocol);
  if (has_session) {
    part(lane, *client->session);
  }
  const std::uint64_t epoch = next_epoch(lane);
  make_present(attach, epoch);  // It submits records, so no draft may be open.
  UnitDraft unit{context_.units};
  SessionRow row = client != nullptr ? client->row : SessionRow{};
  const bool resumes = has_session && !attach.clean_start;
  Clients& clients = clients_.of(attach.client_id);
  const auto left = clients.leaving.find(attach.client_id);
  if (left != clients.leaving.end() && !left->second.detach.publish_will) row.will.reset();
  if (is_in_grace(row, context_.store_now) && !excludes_user(settings, row, attach.identity)) {
    row.will.reset();
  }
  // The will of the connection before: cancelled only where its session goes on and it was to
  // be delayed, published before CONNACK otherwise.
  if (row.will && (!resumes || row.will->delay_s == 0)) {
    fire_will(lane, attach.client_id, row, unit);
  }
  const SessionNumber replaced = resumes ? 0 : row.number;
  if (!resumes) {
    row = SessionRow{};
    row.created_at = context_.store_now;
    if (attach.expiry_s != 0) row.number = lane.log().next().packed();
  }
  connect_row(row, attach, epoch);
  answer.session_present = resumes;
  answer.session = row.number;
  answer.epoch = row.epoch;
  if (row.number == 0 && !row.will && client == nullptr) {
    return context_.to_front(attach.connection, answer);  // Nothing of it outlives the connection.
  }
  if (row.number != 0 && !resumes) {
    context_.output.horizon.push_back(
        {HorizonChange::Kind::session_opened, lane.lane(), row.number, 0, {}});
  }
  put_row(lane, attach.client_id, std::move(row), replaced, unit);
  hop::Attached refusal = answer;
  refusal.result = hop::AttachResult::no_space;
  unit.reply(place_of(attach.connection), answer, refusal);
  begin(attach.client_id);
  unit.submit(true);
}

void LaneClients::detach_now(hop::Detach& detach) {
  context_.notify(&DeviceEvents::on_disconnected, detach);
  Clients& clients = clients_.of(detach.client_id);
  const auto presence = clients.present.find(detach.client_id);
  const bool by_name = context_.settings.planted == PlantedFault::end_by_name;
  if (presence == clients.present.end()) return hear_goodbye(detach);
  if ((*presence)->connection != detach.connection && !by_name) return;
  const std::uint64_t epoch = (*presence)->epoch;
  clients.remove(presence);
  const Bytes client_id = detach.client_id;
  Leave left{std::move(detach), epoch};
  leave(left);
  const auto parting = clients.parting.find(client_id);
  if (parting == clients.parting.end()) return parts_.gateways.announce(client_id);
  std::deque<ClientHop> next = std::move(parting->second);
  clients.parting.erase(parting);
  for (ClientHop& hop : next) go_on(hop);
}

// It said so while its lane was on its way here, and its will is not to go out.
void LaneClients::hear_goodbye(const hop::Detach& detach) {
  LaneState& lane = context_.led(cluster::lane_of(detach.client_id));
  const Client* const client = lane.find_client(detach.client_id);
  if (client == nullptr || detach.publish_will || !is_in_grace(client->row, context_.store_now)) {
    return;
  }
  Leave left{detach, client->row.epoch};
  leave(left);
}

void LaneClients::committed(LaneState& lane, const Bytes& client_id) {
  Clients& clients = clients_.of(client_id);
  clients.leaving.erase(client_id);
  Client* const client = lane.find_client(client_id);
  const auto presence = clients.present.find(client_id);
  const bool connected = presence != clients.present.end();
  if (client != nullptr) {
    set_dues(lane, client_id, client->row);
    if (client->session && connected && client->row.connected &&
        client->row.epoch == (*presence)->epoch && !has_clean_stop(client->row)) {
      Session& session = *client->session;
      // A group's messages that were stored during a takeover must not overtake the requeued ones.
      if (context_.settings.shares_by_publisher && session.connection == 0) {
        parts_.groups.give_back_lent(lane, session);
      }
      lane.connect(session, (*presence)->connection);
      session.epoch = (*presence)->epoch;
      request_instructions(context_, session);
      context_.notify(&DeviceEvents::on_session_resumed, lane, session);
      session.queue.attach(window_of(context_.settings, **presence));
      parts_.groups.tell_all(lane, session);
      parts_.queues.touch(lane, session);
    }
  }
  if (const auto found = clients.resuming.find(client_id); found != clients.resuming.end()) {
    const hop::Resume resume = std::move(found->second);
    clients.resuming.erase(found);
    finish_resume(lane, *client, resume);
  }
  settle(client_id);
}

std::uint32_t LaneClients::expiry_of(BytesView client_id, const SessionRow& row) const {
  const auto& bridges = context_.settings.bridge_clients;
  const bool is_ours = is_group(client_id) || std::ranges::count(bridges, client_id) != 0;
  return is_ours ? row.expiry_s : std::min(row.expiry_s, context_.settings.session_expiry_max_s);
}

void LaneClients::set_dues(LaneState& lane, BytesView client_id, const SessionRow& row) {
  constexpr StoreMillis never = never_of<StoreMillis>();
  const std::uint32_t expiry_s = expiry_of(client_id, row);
  const bool ends = !row.connected && expiry_s != never_expires;
  StoreMillis ends_at = ends ? row.changed_at + std::uint64_t{expiry_s} * 1000 : never;
  if (expiry_s == 0 && is_in_grace(row, context_.store_now)) ends_at += grace();
  const bool has_will = !row.connected && row.will;
  context_.dues.set(DueKind::expiry, lane.lane(), client_id, ends_at);
  context_.dues.set(DueKind::will, lane.lane(), client_id, has_will ? row.will_due_at : never);
}

void LaneClients::reload() {
  context_.each_lane([this](LaneState& lane) {
    for (const auto& [client_id, client] : lane.clients()) set_dues(lane, client_id, client.row);
  });
}

// The will leaves the row and becomes a message the broker owes; its identity was fixed at
// CONNECT, so however often it is tried it counts once.
void LaneClients::fire_will(LaneState& lane, BytesView client_id, SessionRow& row,
                            UnitDraft& unit) {
  const WillRow will = std::move(*row.will);
  row.will.reset();
  const MessageRef stored = will.message ? Message::decode(*will.message) : nullptr;
  if (!stored) return;
  MessageView view = stored->view();
  if (!publisher_.admits_late(Late::will, {row.identity, client_id}, view.topic)) return;
  if (context_.settings.can_be_gateway()) view.origin = publisher_.next_origin();  // Its date.
  view.stamp.epoch = row.epoch;
  view.stamp.received_at = context_.wall;
  if (will.expiry_s != 0 || view.expires_at != 0)
    view.expires_at = context_.store_now + std::uint64_t{will.expiry_s} * 1000;
  parts_.outboxes.owe(lane, {OutboxKind::will, Bytes{client_id}, 0, 0, true, 0, row.identity},
                      Message::make(view), unit);
  ++context_.counters.wills;
}

StoreMillis LaneClients::grace() const {
  return static_cast<StoreMillis>(context_.settings.will_grace.count() / 1000);
}

StoreMillis LaneClients::will_due_at(const WillRow& will, bool has_grace) const {
  const StoreMillis delay = std::uint64_t{will.delay_s} * 1000;
  return context_.store_now + (has_grace ? std::max(grace(), delay) : delay);
}

// Who has neither a session nor a will is not kept.
void LaneClients::put_row(LaneState& lane, const Bytes& client_id, SessionRow row,
                          SessionNumber replaced, UnitDraft& unit) {
  if (row.number == 0 && !row.will) {
    unit.add(lane, SessionErased{client_id, replaced});
  } else {
    unit.add(lane, SessionPut{client_id, std::move(row), replaced});
  }
}

// Its session is over, and its will with it.
void LaneClients::erase(LaneState& lane, BytesView client_id, const Client& client,
                        UnitDraft& unit) {
  SessionRow row = client.row;
  if (row.will) fire_will(lane, client_id, row, unit);
  unit.add(lane, SessionErased{Bytes{client_id}, row.number});
}

void LaneClients::due(DueKind kind, LaneState& lane, BytesView client_id) {
  if (is_busy(client_id)) {
    return context_.dues.set(kind, lane.lane(), client_id, context_.store_now + 1);
  }
  Client* const client = lane.find_client(client_id);
  if (client == nullptr || client->row.connected) return;
  const Session* const session = client->session.get();
  if (session != nullptr && session->group && !session->group->empty()) return;  // It has members.
  if (kind == DueKind::will && !client->row.will) return;
  UnitDraft unit{context_.units};
  if (kind == DueKind::expiry) {
    if (session != nullptr && !session->group) ++context_.counters.expired_sessions;
    erase(lane, client_id, *client, unit);
  } else {
    SessionRow row = client->row;
    fire_will(lane, client_id, row, unit);
    put_row(lane, Bytes{client_id}, std::move(row), 0, unit);
  }
  begin(Bytes{client_id});
  unit.submit(true);
}

bool LaneClients::end_session(BytesView client_id, std::uint64_t request) {
  LaneState& lane = context_.led(cluster::lane_of(client_id));
  Client* const client = lane.find_client(client_id);
  const bool away = client != nullptr && !client->row.connected && !is_busy(client_id);
  if (!away || client->row.number == 0 || is_group(client_id)) return false;
  UnitDraft unit{context_.units};
  unit.request(request);
  erase(lane, client_id, *client, unit);
  begin(Bytes{client_id});
  unit.submit(true);
  return true;
}

void LaneClients::forget(LaneState& lane, const Bytes& client_id, UnitDraft& unit) {
  constexpr std::uint8_t administrative_action = 0x98;
  parts_.gateways.drop(client_id);
  PresenceSet& present = clients_.of(client_id).present;
  if (const auto found = present.find(client_id); found != present.end()) {
    const ConnectionId connection = (*found)->connection;
    context_.to_front(connection, hop::Evict{connection, administrative_action});
    clients_.of(client_id).remove(found);
  }
  Client* const client = lane.find_client(client_id);
  if (client != nullptr && client->session) part(lane, *client->session);
  unit.add(lane, SessionErased{client_id, client != nullptr ? client->row.number : 0});
  begin(client_id);
}

// The rows stay connected, so that a will's grace and a session's expiry start with the next
// leader.
void LaneClients::note_clean_stop(LaneState& lane) {
  UnitDraft unit{context_.units};
  for (const auto& [client_id, client] : lane.clients()) {
    if (!client.session || client.session->connection == 0 || is_busy(client_id)) continue;
    if (client.session->queue.waiting() == 0) continue;
    SessionRow row = client.row;
    row.reason = node_stopped;
    put_row(lane, client_id, std::move(row), 0, unit);
    begin(client_id);
  }
  if (!unit.empty()) unit.submit(true);
}

// ---- after a start -----------------------------------------------------------------------------

// Whoever was connected when the last run ended is not any more. Its will has a grace, because
// it was the node that went away and not the client.
void LaneClients::restart(LaneState& lane, const Bytes& client_id, Client& client, bool sent) {
  if (!client.row.connected) return set_dues(lane, client_id, client.row);
  UnitDraft unit{context_.units};
  SessionRow row = client.row;
  const bool has_others = context_.settings.cluster.member != 0;  // It may be with one of them.
  disconnect_row(context_, row, node_stopped, has_others ? grace() : 0);
  if (row.will) row.will_due_at = will_due_at(*row.will, true);
  if (client.session) {
    if (!sent && !has_clean_stop(client.row)) {
      client.session->queue.may_have_sent(context_.settings.max_inflight);
    }
    parts_.queues.save_sent(lane, *client.session, unit);
  }
  put_row(lane, client_id, std::move(row), 0, unit);
  begin(client_id);
  unit.submit(false);
}

// The connection of this epoch has ended. Again and again, until that is on disk.
void LaneClients::leave(Leave& left) {
  const hop::Detach& detach = left.detach;
  LaneState& lane = context_.led(cluster::lane_of(detach.client_id));
  Client* const client = lane.find_client(detach.client_id);
  Clients& clients = clients_.of(detach.client_id);
  if (client == nullptr || client->row.epoch != left.epoch) {
    clients.leaving.erase(Bytes{detach.client_id});
    return;
  }
  clients.leaving[detach.client_id] = left;
  if (client->session) part(lane, *client->session);
  UnitDraft unit{context_.units};
  SessionRow row = client->row;
  const bool is_lost = detach.reason == node_stopped && context_.settings.cluster.member != 0;
  disconnect_row(context_, row, detach.reason == sent_elsewhere ? node_stopped : detach.reason,
                 is_lost ? grace() : 0);
  if (detach.expiry_s) row.expiry_s = *detach.expiry_s;
  const bool ends = row.number == 0 || row.expiry_s == 0;
  const bool fires = context_.settings.planted == PlantedFault::fire_called_off_will;
  if (!detach.publish_will && !fires) row.will.reset();
  // It was its node that went away, and not the client.
  const bool has_grace = row.reason == node_stopped && row.will;
  if (row.will && !has_grace && (ends || row.will->delay_s == 0)) {
    fire_will(lane, detach.client_id, row, unit);
  }
  if (row.will) row.will_due_at = will_due_at(*row.will, has_grace);
  // A will that is called off ought not to come back with the next start.
  const bool urgent = !unit.empty() || client->row.will.has_value();
  if (ends && !has_grace) {
    unit.add(lane, SessionErased{detach.client_id, row.number});
  } else {
    if (client->session) parts_.queues.save_sent(lane, *client->session, unit);
    unit.add(lane, SessionPut{detach.client_id, std::move(row), 0});
  }
  begin(detach.client_id);
  unit.submit(urgent);
}

// What a client did is not on disk: a refused one is not there, one that left has to be taken out
// later, and what was due is due again.
void LaneClients::failed(LaneState& lane, const Bytes& client_id) {
  Clients& clients = clients_.of(client_id);
  if (is_group(client_id)) {
    const auto busy = clients.busy.find(client_id);
    if (busy == clients.busy.end()) return;
    parts_.groups.failed(client_id, std::move(busy->second));
    return clients.busy.erase(busy), void();
  }
  const Client* const client = lane.find_client(client_id);
  const std::uint64_t epoch = client == nullptr ? 0 : client->row.epoch;
  const auto presence = clients.present.find(client_id);
  if (presence != clients.present.end() && (*presence)->epoch != epoch) clients.remove(presence);
  if (client != nullptr && !client->row.connected) {
    set_dues(lane, client_id, client->row);
  } else if (client != nullptr && !clients.present.contains(client_id)) {
    clients.leaving.try_emplace(
        client_id, Leave{hop::Detach{0, client_id, true, taken_over, std::nullopt}, epoch});
  }
  settle(client_id);
}

void LaneClients::retry() {
  std::vector<Leave> again;
  clients_.each([&](const Clients& clients) {
    for (const auto& [client_id, leave] : clients.leaving) {
      if (!clients.busy.contains(client_id)) again.push_back(leave);
    }
  });
  for (Leave& each : again) leave(each);
}

}  // namespace naru::broker
