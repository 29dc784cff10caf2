// broker/api/devices/position_list.cpp
#include "broker/api/devices/position_list.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <span>

#include <nlohmann/json.hpp>

#include "broker/api/call/list_page.hpp"
#include "broker/fleet/device/device_state.hpp"
#include "broker/net/http/reply.hpp"
#include "broker/text/ascii_case.hpp"

namespace naru::broker {
namespace {

constexpr std::size_t usual_state_bytes = 4'096;  // A larger document counts as several.
// A speed or a heading that is this much older than a fix does not describe that fix.
constexpr WallMillis motion_lag_max_ms = 600'000;

constexpr std::array<BytesView, 1> speed_names{"speed"};
constexpr std::array<BytesView, 3> heading_names{"heading", "course", "bearing"};
// Elsewhere, a speed can be that of a fan or of the wind.
constexpr std::array<BytesView, 4> motion_parents{"gps", "gnss", "position", "location"};

bool is_one_of(BytesView name, std::span<const BytesView> names) {
  return std::ranges::any_of(
      names, [name](BytesView each) { return std::ranges::equal(name, each, {}, lower_letter); });
}

// Returns the newest number with one of these names, at the top or under one of motion_parents.
std::optional<double> find_motion_value(const StateLeaves& leaves, std::span<const BytesView> names,
                                        WallMillis fix_at) {
  const StateLeaf* newest = nullptr;
  for (const StateLeaf& leaf : leaves) {
    BytesView name = BytesView{leaf.path}.substr(0, leaf.path.size() - 1);
    if (const std::size_t end = name.find('\0'); end != BytesView::npos) {
      if (!is_one_of(name.substr(0, end), motion_parents)) continue;
      name.remove_prefix(end + 1);
    }
    if (is_one_of(name, names) && (newest == nullptr || leaf.at > newest->at)) newest = &leaf;
  }
  if (newest == nullptr || newest->at + motion_lag_max_ms < fix_at) return std::nullopt;
  const Bytes& text = newest->value;
  double value = 0;
  const bool is_number =
      std::from_chars(text.data(), text.data() + text.size(), value).ec == std::errc{};
  // Phones and some trackers report -1 for a value that they do not know.
  return is_number && value >= 0 ? std::optional{value} : std::nullopt;
}

enum class Motion : std::uint8_t { left_out, included };

Json describe_position(const DeviceTable& devices, BytesView device, WallMillis now,
                       Motion motion) {
  Result<DeviceState> state = decode_state(devices.find({DeviceRowKind::state, device}));
  if (!state) return {};
  state->fixes = committed_fixes(devices, device);
  const auto position = state->position(now);
  if (!position) return {};
  Json json{{"lat", position->lat()}, {"lon", position->lon()}, {"at", position->at}};
  if (motion == Motion::left_out) return json;
  const StateLeaves& leaves = state->reported.leaves();
  if (const auto speed = find_motion_value(leaves, speed_names, position->at))
    json["speed"] = *speed;
  const auto heading = find_motion_value(leaves, heading_names, position->at);
  if (heading && *heading <= 360) json["heading"] = *heading;
  return json;
}

}  // namespace

Json position_json(const DeviceTable& devices, BytesView device, WallMillis now) {
  return describe_position(devices, device, now, Motion::left_out);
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
      Json entry =
          describe_position(state.devices(), id, core.lanes().context().wall, Motion::included);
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
