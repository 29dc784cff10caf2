// broker/api/devices/position_list.cpp
#include "broker/api/devices/position_list.hpp"

#include <nlohmann/json.hpp>

#include "broker/api/call/list_page.hpp"
#include "broker/fleet/device/geo_position.hpp"
#include "broker/net/http/reply.hpp"

namespace naru::broker {
namespace {

constexpr std::size_t usual_state_bytes = 4'096;  // A larger document counts as several.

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
  return {{"positions", std::move(positions)},
          {"next", lane < cluster::lane_count ? Json(std::to_string(lane)) : Json{}}};
}

Json merge_positions(const std::vector<Json>& parts, const Query& /*query*/) {
  const auto next_lane = [](const Json& each) {
    return std::to_string(cluster::lane_of(each.at("id").get_ref<const Bytes&>()) + 1);
  };
  const auto is_before = [](BytesView a, BytesView b) { return parse_number(a) < parse_number(b); };
  return ListPage{"positions", next_lane, SIZE_MAX, is_before}.merge(parts);
}

}  // namespace naru::broker
