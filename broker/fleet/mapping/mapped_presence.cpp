// broker/fleet/mapping/mapped_presence.cpp
#include "broker/fleet/mapping/mapped_presence.hpp"

#include <utility>

#include "broker/fleet/lane/lane_presence.hpp"
#include "broker/session/leader/lane_parts.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {
namespace {

constexpr StoreMillis program_query_interval = 1'000;

bool is_presence_only(const LaneGateways::Attachment& attachment, BytesView program) {
  return attachment.role == LaneGateways::Role::presence && attachment.gateway == program;
}

}  // namespace

std::optional<ServedRow> MappedPresence::latest(const LaneState& lane, BytesView device) const {
  const Bytes* const stored = parts_.rows.latest(lane, {DeviceRowKind::served, device});
  ServedRow row;
  if (stored == nullptr || !storage::decode_row(*stored, row)) return std::nullopt;
  return row;
}

bool MappedPresence::is_served(BytesView device, BytesView program) const {
  const MappingSet* const mappings = context_.settings.fleet.mappings.get();
  return mappings != nullptr && mappings->is_served_by(device, program);
}

void MappedPresence::note_change(const LaneState& lane, const Bytes& program, const Bytes& device) {
  programs_[lane.lane()][program].changed.insert(device);
  ask_at_ = 0;
}

// A report does not undo `offline`, because a program can publish cached reports when it starts.
void MappedPresence::on_message(LaneState& lane, const Bytes& device,
                                const storage::MessageView& message, UnitDraft& unit) {
  const FleetSettings& settings = context_.settings.fleet;
  const Sighting sighting =
      settings.mappings ? settings.mappings->sighting_of(device, message) : Sighting::none;
  if (sighting == Sighting::none) return;
  const std::optional<ServedRow> before = latest(lane, device);
  std::optional<ServedRow> after = ServedRow{Bytes{message.sender}, sighting != Sighting::offline};
  if (sighting == Sighting::removed) after.reset();
  if (sighting == Sighting::report && before && before->program == message.sender) after = before;
  const bool has_room = context_.room.sessions &&
                        parts_.rows.count(lane, DeviceRowKind::served) < settings.devices_per_lane;
  if (after == before || (!before && !has_room)) return;
  parts_.rows.put(lane, {DeviceRowKind::served, device},
                  after ? storage::encode_row(*after) : Bytes{}, unit);
  if (before) note_change(lane, before->program, device);
  if (after) note_change(lane, after->program, device);
}

void MappedPresence::on_disconnected(const Bytes& device) {
  if (!context_.settings.fleet.mappings) return;
  const LaneState& lane = context_.led(cluster::lane_of(device));
  if (const auto row = latest(lane, device)) note_change(lane, row->program, device);
}

void MappedPresence::on_write_failed(const LaneState& lane) {
  for (auto& [name, program] : programs_[lane.lane()]) program.applied.reset();
}

void MappedPresence::on_mappings_changed() {
  constexpr auto reason = static_cast<std::uint8_t>(mqtt::ReasonCode::administrative_action);
  context_.each_lane([this](const LaneState& lane) {
    programs_[lane.lane()].clear();
    if (!context_.decides(lane.lane())) return;
    std::vector<hop::GatewayDetach> ended;
    for (const auto& [device, each] : parts_.gateways.in_lane(lane.lane())) {
      if (each.role == LaneGateways::Role::presence && !is_served(device, each.gateway))
        ended.push_back({each.presence.connection, device, reason});
    }
    for (const hop::GatewayDetach& each : ended) parts_.gateways.on(each);
  });
  ask_at_ = 0;
}

void MappedPresence::flush() {
  const ShardSettings& settings = context_.settings;
  if (!settings.fleet.mappings || context_.store_now < ask_at_) return;
  ask_at_ = context_.store_now + program_query_interval;
  std::optional<LaneId> asker;
  context_.each_lane([&](const LaneState& lane) {
    if (!asker && context_.decides(lane.lane()) &&
        (parts_.rows.count(lane, DeviceRowKind::served) != 0 || !programs_[lane.lane()].empty()))
      asker = lane.lane();
  });
  if (!asker) return;
  for (const Bytes& program : settings.fleet.mappings->programs()) {
    const LaneId home = cluster::lane_of(program);
    if (settings.leader_of(home) != nowhere)
      context_.to_leader_of(home, hop::ProgramQuery{*asker, program});
  }
}

// A new leader gives no answer until its clients have had time to attach again.
void MappedPresence::on(const hop::ProgramQuery& query) {
  hop::ProgramAnswer answer{query.lane, query.program};
  const Presence* const client = parts_.clients.find(query.program);
  if (client == nullptr && presence_.awaits_connections(cluster::lane_of(query.program))) return;
  if (client != nullptr && client->identity == query.program &&
      (client->protocol & storage::unverified_user) == 0) {
    answer.connection = client->connection;
    answer.address = client->address;
    answer.protocol = storage::protocol_level(client->protocol);
  }
  if (context_.settings.leader_of(query.lane) != nowhere)
    context_.to_leader_of(query.lane, std::move(answer));
}

void MappedPresence::on(const hop::ProgramAnswer& answer) {
  context_.each_lane([&](const LaneState& lane) {
    std::map<Bytes, Program>& programs = programs_[lane.lane()];
    const bool has_rows = lane.devices().count(DeviceRowKind::served) != 0;
    if (!context_.decides(lane.lane()) || (!has_rows && programs.empty())) return;
    Program& program = programs[answer.program];
    std::set<Bytes> devices = std::exchange(program.changed, {});
    if (std::exchange(program.applied, answer.connection) != answer.connection) {
      for (const auto& row : lane.devices().rows_of(DeviceRowKind::served))
        devices.insert(row.first);
      for (const auto& attached : parts_.gateways.in_lane(lane.lane()))
        devices.insert(attached.first);
    }
    for (const Bytes& device : devices) apply(lane, device, answer);
  });
}

void MappedPresence::apply(const LaneState& lane, const Bytes& device,
                           const hop::ProgramAnswer& answer) {
  const std::optional<ServedRow> row = latest(lane, device);
  const bool is_online = row == ServedRow{answer.program, true};
  const LaneGateways::Attachments& attachments = parts_.gateways.in_lane(lane.lane());
  if (const auto found = attachments.find(device); found != attachments.end()) {
    const ConnectionId connection = found->second.presence.connection;
    if (!is_presence_only(found->second, answer.program) ||
        (is_online && connection == answer.connection))
      return;
    const auto reason =
        is_online ? mqtt::ReasonCode::unspecified_error : mqtt::ReasonCode::normal_disconnection;
    parts_.gateways.on(hop::GatewayDetach{connection, device, static_cast<std::uint8_t>(reason)});
  }
  if (!is_online || answer.connection == 0 || !is_served(device, answer.program)) return;
  parts_.gateways.attach({answer.connection, device, answer.program, answer.program, answer.address,
                          answer.protocol, context_.wall},
                         LaneGateways::Role::presence);
}

}  // namespace naru::broker
