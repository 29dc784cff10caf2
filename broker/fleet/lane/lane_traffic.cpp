// broker/fleet/lane/lane_traffic.cpp
#include "broker/fleet/lane/lane_traffic.hpp"

#include <algorithm>

#include "broker/session/leader/lane_clients.hpp"
#include "storage/base/features_6.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {

TrafficRow LaneTraffic::decode(const Bytes* stored) const {
  TrafficRow row;
  if (stored == nullptr || !storage::decode_row(*stored, row)) row = {};
  return row.as_of(context_.wall);
}

LaneTraffic::Device* LaneTraffic::find_or_load(const LaneState& lane, BytesView device) {
  TextMap<Device>& devices = devices_[lane.lane()];
  if (const auto found = devices.find(device); found != devices.end()) return &found->second;
  if (rows_.latest(lane, {DeviceRowKind::presence, device}) == nullptr) return nullptr;
  Device& added = devices[Bytes{device}];
  added.counts = decode(rows_.latest(lane, {DeviceRowKind::traffic, device}));
  return &added;
}

void LaneTraffic::on(const hop::Traffic& traffic) {
  for (const hop::Traffic::Client& client : traffic.clients) {
    const LaneId id = cluster::lane_of(client.client_id);
    if (!context_.lanes[id] || !context_.decides(id)) continue;
    Device* const device = find_or_load(context_.led(id), client.client_id);
    if (device == nullptr) continue;
    const TrafficCounts added{client.bytes.in, client.bytes.out, client.is_new ? 1U : 0U};
    device->counts.add(added, context_.wall);
    device->unsaved_bytes += added.bytes();
    // A time in the future comes from before the clock was set back.
    if (client.last_packet > device->last_packet || device->last_packet > context_.wall)
      device->last_packet = client.last_packet;
  }
}

void LaneTraffic::note_packet(LaneState& lane, BytesView device, WallMillis at) {
  if (Device* const found = find_or_load(lane, device)) found->last_packet = at;
}

WallMillis LaneTraffic::last_packet(BytesView device) const {
  const TextMap<Device>& devices = devices_.of(device);
  const auto found = devices.find(device);
  return found != devices.end() ? found->second.last_packet : 0;
}

TrafficRow LaneTraffic::find(const LaneState& lane, BytesView device) const {
  const TextMap<Device>& devices = devices_[lane.lane()];
  if (const auto found = devices.find(device); found != devices.end())
    return found->second.counts.as_of(context_.wall);
  return decode(rows_.latest(lane, {DeviceRowKind::traffic, device}));
}

void LaneTraffic::each(const LaneState& lane,
                       const std::function<void(BytesView, const TrafficRow&)>& visit) const {
  const TextMap<Device>& devices = devices_[lane.lane()];
  for (const auto& [id, device] : devices) visit(id, device.counts.as_of(context_.wall));
  for (const auto& [id, stored] : lane.devices().rows_of(DeviceRowKind::traffic)) {
    if (!devices.contains(id)) visit(id, decode(&stored));
  }
}

void LaneTraffic::save(LaneId id, std::uint64_t bytes_min) {
  if (!context_.lanes[id] || !context_.decides(id)) return;
  LaneState& lane = context_.led(id);
  const bool may_store =
      context_.room.sessions && context_.settings.cluster.supports(feature::device_traffic);
  TextMap<Device>& devices = devices_[id];
  std::vector<Bytes> done;
  UnitDraft unit{context_.units};
  for (auto& [name, device] : devices) {
    // An entry outlives the write of its row, because each() finds only committed rows.
    const bool is_idle = device.unsaved_bytes == 0 && clients_.find_device(name) == nullptr;
    if (is_idle || rows_.latest(lane, {DeviceRowKind::presence, name}) == nullptr) {
      done.push_back(name);
    } else if (may_store && device.unsaved_bytes >= bytes_min) {
      rows_.put(lane, {DeviceRowKind::traffic, name}, storage::encode_row(device.counts), unit);
      device.unsaved_bytes = 0;
    }
  }
  unit.submit(false);
  for (const Bytes& name : done) devices.erase(name);
}

void LaneTraffic::tick() {
  const std::uint64_t due = context_.store_now / (save_interval / cluster::lane_count);
  // After a long pause, each lane needs only one turn.
  turn_ = std::clamp(turn_, due - std::min<std::uint64_t>(due, cluster::lane_count), due);
  while (turn_ < due) {
    save(static_cast<LaneId>(++turn_ % cluster::lane_count),
         context_.settings.may_defer_writes ? sd_card_bytes_min : 1);
  }
}

void LaneTraffic::save_all() {
  context_.each_lane([this](const LaneState& lane) { save(lane.lane(), 1); });
}

}  // namespace naru::broker
