// broker/fleet/lane/lane_presence.cpp
#include "broker/fleet/lane/lane_presence.hpp"

#include <algorithm>
#include <utility>

#include "broker/fleet/lane/state_merge.hpp"
#include "broker/rules/report_head.hpp"
#include "broker/session/leader/device_event.hpp"
#include "broker/session/leader/lane_clients.hpp"
#include "broker/session/leader/lane_gateways.hpp"
#include "broker/session/leader/lane_outboxes.hpp"
#include "broker/session/leader/lane_streams.hpp"
#include "broker/session/publish/publisher.hpp"
#include "broker/session/topics/device_topics.hpp"
#include "storage/base/features_6.hpp"
#include "storage/base/invariant.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {
namespace {

constexpr StoreMillis attach_time = 5'000;
constexpr std::size_t ticks_per_sweep = 4;
// A lane that comes to a process this soon after its start was probably down with it.
constexpr std::size_t ticks_of_start = 1'200;
constexpr auto keep_alive_expired = static_cast<std::uint8_t>(mqtt::ReasonCode::keep_alive_timeout);

PresenceRow row_of_connection(const Presence& presence) {
  PresenceRow row;
  row.connected = true;
  row.connection = presence.connection;
  row.epoch = presence.epoch;
  row.connected_at = presence.connected_at;
  row.protocol = storage::protocol_level(presence.protocol);
  row.keep_alive_s = presence.keep_alive_s;
  row.address = presence.address;
  row.identity = presence.identity;
  return row;
}

void end_connection(PresenceRow& row, std::uint8_t reason, WallMillis last_seen) {
  row.connected = false;
  row.reason = reason;
  row.last_seen = std::max(last_seen, row.connected_at);
}

bool has_session(LaneState& lane, BytesView device) {
  const Client* const client = lane.find_client(device);
  return client != nullptr && client->session;
}

}  // namespace

bool LanePresence::is_device(BytesView client_id) const {
  constexpr BytesView assigned = "naru-";
  constexpr std::size_t assigned_digits = 20;
  // An assigned id ends in this form with any auto_id_prefix.
  const BytesView end = client_id.substr(
      client_id.size() - std::min(client_id.size(), assigned.size() + assigned_digits));
  const bool is_assigned =
      end.size() == assigned.size() + assigned_digits && end.starts_with(assigned) &&
      end.find_first_not_of("0123456789abcdef", assigned.size()) == BytesView::npos;
  return !is_assigned && !is_group(client_id) &&
         std::ranges::count(context_.settings.bridge_clients, client_id) == 0;
}

std::optional<PresenceRow> LanePresence::latest(const LaneState& lane, BytesView device) const {
  const Bytes* const stored = rows_.latest(lane, {DeviceRowKind::presence, device});
  PresenceRow row;
  if (stored == nullptr || !storage::decode_row(*stored, row)) return std::nullopt;
  return row;
}

BytesView LanePresence::gateway_of(BytesView device, const PresenceRow& row) const {
  return clients_.gateways().name_of(device, row.connection);
}

WallMillis LanePresence::find_last_packet(BytesView device, const PresenceRow& row) const {
  const ClusterView& view = context_.settings.cluster;
  if (row.node() != view.member && !view.supports(feature::device_traffic)) return context_.wall;
  const WallMillis reported = traffic_.last_packet(device);
  const WallMillis known = reported != 0 ? reported : notes_.of(device).begun_at;
  return std::min(std::max(known, row.connected_at), context_.wall);
}

void LanePresence::mark_lost(const LaneState& lane, PresenceRow& row) const {
  const LaneNotes& notes = notes_[lane.lane()];
  const bool was_stopped = context_.settings.cluster.member == 0 && context_.settings.was_stopped;
  if (row.connected_at > notes.begun_at) {  // The record of its end could not be stored.
    end_connection(row, static_cast<std::uint8_t>(mqtt::ReasonCode::unspecified_error),
                   context_.wall);
  } else {
    // A connection that is newer than this node's last run was made while other nodes were up.
    const bool is_newer = context_.settings.cluster.member != 0 && row.connected_at > notes.lost_at;
    end_connection(row, was_stopped ? node_stopped : PresenceRow::node_down,
                   is_newer ? notes.begun_at : notes.lost_at);
  }
}

void LanePresence::record(LaneState& lane, BytesView device, const PresenceRow& row) {
  NARU_INVARIANT(row.connected || row.last_seen >= row.connected_at);
  UnitDraft unit{context_.units};
  rows_.put(lane, {DeviceRowKind::presence, device}, storage::encode_row(row), unit);
  const Bytes& stream = context_.settings.fleet.presence_stream;
  const Bytes topic = event_topic("presence", device);
  const auto message_of = [&](BytesView event_name, BytesView payload) {
    return make_device_event(publisher_, device, event_name, payload,
                             {row.epoch, 0, context_.wall});
  };
  const auto publish = [&](const storage::MessageRef& message, UnitDraft& into) {
    outboxes_.owe(lane, {storage::OutboxKind::will, Bytes{device}, 0, 0, true, 0}, message, into);
  };
  const bool is_streamed = !stream.empty() && context_.room.streams;
  const bool is_published = context_.room.sessions && publisher_.is_wanted(topic);
  if (is_streamed || is_published) {
    const storage::MessageRef message =
        message_of(topic, presence_event(device, row, context_.wall, gateway_of(device, row)));
    if (is_streamed) streams_.append_event(lane, stream, message, unit);
    if (is_published) publish(message, unit);
  }
  unit.submit(is_published);
  if (!context_.room.sessions) return;
  for (const DeviceProtocol* const protocol : protocols_) {
    const auto event = protocol->describe_presence(device, row);
    if (!event || !publisher_.is_wanted(event->topic)) continue;
    UnitDraft own{context_.units};  // A unit's journal entry holds only one message.
    publish(message_of(event->topic, event->payload), own);
    own.submit(true);
  }
}

void LanePresence::on_connected(const Presence& presence) {
  if (context_.settings.fleet.devices_per_lane == 0 || !is_device(presence.client_id)) return;
  LaneState& lane = context_.led(cluster::lane_of(presence.client_id));
  std::optional<PresenceRow> last = latest(lane, presence.client_id);
  if (!last && !context_.room.sessions) return;
  if (last && last->connected) {
    if (last->connection == presence.connection) return;
    const Presence* const older = clients_.find_device(presence.client_id);
    if (older != nullptr && older != &presence) {
      end_connection(*last, taken_over, find_last_packet(presence.client_id, *last));
    } else {
      mark_lost(lane, *last);
    }
    record(lane, presence.client_id, *last);
  }
  if (!last) make_room(lane);
  record(lane, presence.client_id, row_of_connection(presence));
}

bool LanePresence::on_uplink(LaneState& lane, BytesView device, WallMillis at) {
  if (context_.settings.fleet.devices_per_lane == 0) return false;
  const std::optional<PresenceRow> last = latest(lane, device);
  if (last && (last->connected || last->last_seen >= at)) return true;
  if (!last) make_room(lane);
  PresenceRow row;
  row.protocol = PresenceRow::lorawan;
  row.last_seen = at;
  put_alone(lane, device, row);
  return true;
}

void LanePresence::on_report(const hop::StreamAppend& report) {
  constexpr WallMillis resolution = 10'000;
  const storage::MessageView& message = report.message.message->view();
  if (message.sender == report.key || message.is_will() || !context_.room.sessions ||
      context_.settings.fleet.devices_per_lane == 0)
    return;
  LaneState& lane = context_.led(report.lane);
  std::optional<PresenceRow> row = latest(lane, report.key);
  if (row && row->connected)
    return traffic_.note_packet(lane, report.key, message.stamp.received_at);
  if (row && row->last_seen + resolution > message.stamp.received_at) return;
  if (!row) {
    // Publishers choose the keys, so these rows never displace another.
    if (rows_.count(lane, DeviceRowKind::presence) >= context_.settings.fleet.devices_per_lane ||
        ReportHead::decode(report.note_text).kind == ReportHead::Kind::lost)
      return;
    row.emplace();
  }
  row->last_seen = message.stamp.received_at;
  put_alone(lane, report.key, *row);
}

void LanePresence::put_alone(LaneState& lane, BytesView device, const PresenceRow& row) {
  NARU_INVARIANT(!row.connected);  // A connection needs the event of record().
  UnitDraft unit{context_.units};
  rows_.put(lane, {DeviceRowKind::presence, device}, storage::encode_row(row), unit);
  unit.follows_report();
  unit.submit(false);
}

void LanePresence::make_room(LaneState& lane) {
  const std::size_t limit = context_.settings.fleet.devices_per_lane;
  const std::size_t rows = rows_.count(lane, DeviceRowKind::presence);
  if (rows >= std::max(limit, notes_[lane.lane()].sweep_above)) sweep(lane);
}

void LanePresence::on_disconnected(const hop::Detach& detach) {
  if (context_.settings.fleet.devices_per_lane == 0) return;
  LaneState& lane = context_.led(cluster::lane_of(detach.client_id));
  std::optional<PresenceRow> row = latest(lane, detach.client_id);
  if (!row || !row->connected || row->connection != detach.connection) return;
  const WallMillis silence =
      detach.reason == keep_alive_expired ? WallMillis{row->keep_alive_s} * 1500 : 0;
  if (detach.reason == node_stopped) {  // The node has not reported the last packets.
    end_connection(*row, PresenceRow::node_down, context_.wall);
  } else {
    end_connection(*row, detach.reason,
                   std::min(find_last_packet(detach.client_id, *row),
                            context_.wall - std::min(silence, context_.wall)));
  }
  record(lane, detach.client_id, *row);
}

bool LanePresence::awaits_connections(LaneId id) {
  constexpr StoreMillis wait_max = 1'000;
  LaneNotes& notes = notes_[id];
  if (notes.is_attached || context_.store_now + attach_time >= notes.attach_until + wait_max)
    return false;
  const ClusterView& cluster = context_.settings.cluster;
  const LaneState& lane = context_.led(id);
  notes.is_attached = std::ranges::none_of(lane.devices().devices(), [&](const auto& device) {
    if (clients_.find_device(device.first) != nullptr) return false;
    const std::optional<PresenceRow> row = latest(lane, device.first);
    return row && row->connected && (row->node() == cluster.member || cluster.reaches(row->node()));
  });
  return !notes.is_attached;
}

void LanePresence::begin(LaneState& lane) {
  const ShardSettings& settings = context_.settings;

  const bool was_down = ticks_ < ticks_of_start && settings.fleet.last_run_until != 0;
  LaneNotes& notes = notes_[lane.lane()];
  notes = {context_.wall, was_down ? settings.fleet.last_run_until : context_.wall, 0, 0};
  if (settings.cluster.member == 0) return sweep(lane);
  notes.attach_until = context_.store_now + attach_time;
  std::erase(attaching_, lane.lane());
  attaching_.push_back(lane.lane());
}

void LanePresence::tick() {
  const auto sweep_if_led = [this](LaneId lane) {
    if (context_.lanes[lane] && context_.decides(lane)) sweep(context_.led(lane));
  };
  while (!attaching_.empty() && notes_[attaching_.front()].attach_until <= context_.store_now) {
    sweep_if_led(attaching_.front());
    attaching_.pop_front();
  }
  if (++ticks_ % ticks_per_sweep != 0) return;
  sweep_if_led(static_cast<LaneId>(ticks_ / ticks_per_sweep % cluster::lane_count));
}

void LanePresence::sweep(LaneState& lane) {
  const FleetSettings& settings = context_.settings.fleet;
  LaneNotes& notes = notes_[lane.lane()];
  std::vector<std::pair<Bytes, PresenceRow>> lost;
  std::vector<std::pair<WallMillis, Bytes>> offline;
  for (const auto& [device, slot] : lane.devices().devices()) {
    if (slot.presence.empty() || clients_.find_device(device) != nullptr) continue;
    std::optional<PresenceRow> row = latest(lane, device);
    if (row && !row->connected && !has_session(lane, device)) {
      // Its other row says which commands ChirpStack has.
      if (row->protocol == PresenceRow::lorawan && !lane.ledger().open_of(device).empty()) continue;
      offline.emplace_back(row->last_seen, device);
    } else if (row && row->connected && notes.attach_until <= context_.store_now) {
      lost.emplace_back(device, std::move(*row));
    }
  }
  for (auto& [device, row] : lost) {
    mark_lost(lane, row);
    record(lane, device, row);
  }
  // A full lane makes room for an eighth, so that the scan is rare.
  const std::size_t limit = settings.devices_per_lane;
  std::size_t rows = rows_.count(lane, DeviceRowKind::presence);
  const std::size_t kept = rows >= limit ? limit - (limit + 7) / 8 : rows;
  std::ranges::sort(offline);
  UnitDraft unit{context_.units};
  for (const auto& [last_seen, device] : offline) {
    if (rows <= kept && last_seen + settings.device_retention > context_.wall) break;
    // A clock that was not set has dated it, so its age is unknown. Only max_devices removes it.
    if (rows <= kept && last_seen < year_2010 && context_.wall >= year_2010) continue;
    rows_.put(lane, {DeviceRowKind::presence, device}, {}, unit);
    for (const DeviceRowKind kind :
         {DeviceRowKind::lorawan, DeviceRowKind::served, DeviceRowKind::traffic}) {
      if (rows_.latest(lane, {kind, device}) != nullptr) rows_.put(lane, {kind, device}, {}, unit);
    }
    rows -= std::min<std::size_t>(rows, 1);
  }
  unit.submit(false);
  notes.sweep_above = rows + rows / 8;
}

std::optional<PresenceRow> LanePresence::describe(LaneState& lane, BytesView device) const {
  if (!is_device(device)) return std::nullopt;
  std::optional<PresenceRow> row = latest(lane, device);
  if (const Presence* const presence = clients_.find_device(device)) {
    // The row has the time of the CONNECT also after a change of leader.
    if (!row || !row->connected || row->connection != presence->connection) {
      row = row_of_connection(*presence);
    }
    row->last_seen = find_last_packet(device, *row);
    return row;
  }
  if (row && row->connected) mark_lost(lane, *row);
  if (row) return row;
  if (has_session(lane, device)) {
    const storage::SessionRow& session = lane.find_client(device)->row;
    row.emplace();
    row->protocol = storage::protocol_level(session.protocol);
    row->identity = session.identity;
    end_connection(*row, session.reason, session.changed_wall);
  } else if (lane.devices().find({DeviceRowKind::state, device}) != nullptr ||
             lane.devices().find({DeviceRowKind::tags, device}) != nullptr ||
             !lane.devices().names_under(DeviceRowKind::shadow, device).empty()) {
    row.emplace();
  }
  return row;
}

}  // namespace naru::broker
