// broker/api/devices/position_list.cpp
#include "broker/api/devices/position_list.hpp"

#include <nlohmann/json.hpp>

#include "broker/api/call/list_page.hpp"
#include "broker/fleet/device/device_state.hpp"
#include "broker/net/http/reply.hpp"

namespace naru::broker {
namespace {

constexpr std::size_t usual_state_bytes = 4'096;  // A larger document counts as several.

}  // namespace

FixFilter committed_fixes(const DeviceTable& devices, BytesView device) {
  return FixFilter::decode(devices.find({DeviceRowKind::last_fix, device}),
                           devices.find({DeviceRowKind::fix_doubt, device}));
}

Json position_json(const DeviceTable& devices, BytesView device, WallMillis now) {
  Result<DeviceState> state = decode_state(devices.find({DeviceRowKind::state, device}));
  if (!state) return {};
  state->fixes = committed_fixes(devices, device);
  const auto position = state->position(now);
  if (!position) return {};
  return {{"lat", position->lat()}, {"lon", position->lon()}, {"at", position->at}};
}

Json position_page(ShardCore& core, const DeviceFilter& filter, std::size_t first_lane,
                   std::size_t documents) {
  Json positions = Json::array();
  std::size_t lane = first_lane;
  for (std::size_t read = 0; lane < cluster::lane_count && read < documents; ++lane) {
    if (!core.lanes().leads(static_cast<LaneId>(lane))) continue;
    const LaneState& state = core.lanes().lane(static_cast<LaneId>(lane));
    for (const auto& [id, device] : state.devices().devices()) {
      const Bytes& row = device.state;
      if (row.empty()) continue;
      read += 1 + row.size() / usual_state_bytes;
      if (!filter.matches(core, state.devices(), id)) continue;
      Json entry = position_json(state.devices(), id, core.lanes().context().wall);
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
