// broker/api/devices/position_list.cpp
#include "broker/api/devices/position_list.hpp"

#include <nlohmann/json.hpp>

#include "broker/fleet/device/geo_position.hpp"

namespace naru::broker {
namespace {

constexpr std::size_t usual_state_bytes = 4'096;  // A larger document counts as several.

Json positions_json(Json positions, std::size_t next_lane) {
  return {{"positions", std::move(positions)},
          {"next", next_lane < cluster::lane_count ? Json(std::to_string(next_lane)) : Json{}}};
}

}  // namespace

Json position_json(const DeviceTable& devices, BytesView device) {
  const Result<DeviceState> state = decode_state(devices.find({DeviceRowKind::state, device}));
  const Bytes* const last_fix = devices.find({DeviceRowKind::last_fix, device});
  const auto position = state ? find_position(state->reported.leaves(), last_fix) : std::nullopt;
  if (!position) return {};
  return {{"lat", position->lat()}, {"lon", position->lon()}, {"at", position->at}};
}

Json position_page(ShardCore& core, std::size_t first_lane, std::size_t documents) {
  Json positions = Json::array();
  std::size_t lane = first_lane;
  for (std::size_t read = 0; lane < cluster::lane_count && read < documents; ++lane) {
    if (!core.lanes().leads(static_cast<LaneId>(lane))) continue;
    const LaneState& state = core.lanes().lane(static_cast<LaneId>(lane));
    for (const auto& [id, device] : state.devices().devices()) {
      const Bytes& row = device.state;
      if (row.empty()) continue;
      read += 1 + row.size() / usual_state_bytes;
      Json entry = position_json(state.devices(), id);
      if (entry.is_null()) continue;
      entry["id"] = id;
      entry["connected"] = core.lanes().present(id) != nullptr;
      positions.push_back(std::move(entry));
    }
  }
  return positions_json(std::move(positions), lane);
}

Json merge_positions(const std::vector<Json>& parts, const Query& /*query*/) {
  std::size_t end = cluster::lane_count;
  for (const Json& part : parts) {
    const Json& next = part.at("next");
    if (next.is_string()) end = std::min<std::size_t>(end, std::stoul(next.get<Bytes>()));
  }
  Json positions = Json::array();
  for (const Json& part : parts) {
    for (const Json& each : part.at("positions")) {
      if (cluster::lane_of(each.at("id").get_ref<const Bytes&>()) < end) positions.push_back(each);
    }
  }
  return positions_json(std::move(positions), end);
}

}  // namespace naru::broker
