// broker/api/fleet_calls.cpp
#include "broker/api/call/fleet_calls.hpp"

#include <algorithm>
#include <map>
#include <set>

#include <nlohmann/json.hpp>

#include "broker/api/call/all_nodes.hpp"
#include "broker/api/call/control.hpp"
#include "broker/api/call/fleet_answers.hpp"
#include "cluster/lanes/lane_id.hpp"
#include "storage/base/base64.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {
namespace {

// A few lanes at a time keep a shard responsive and an answer small.
constexpr std::size_t lanes_per_count = 32, ids_per_lookup = 2'000;
constexpr std::uint64_t fleet_call_seconds = 10;

awaitable<std::optional<Json>> call_peer(Control* control, std::uint16_t node, Bytes body) {
  auto posting =
      post_to_peer(control, node, "/v1/internal/fleet", std::move(body), fleet_call_seconds);
  const std::optional<Bytes> answer = co_await std::move(posting);
  if (!answer) co_return std::nullopt;
  co_return parse_json(*answer);
}

awaitable<std::optional<Json>> call_node(Control* control, std::uint16_t node, Json call) {
  return node == 0 ? answer_fleet_call(control, std::move(call))
                   : call_peer(control, node, dump(call));
}

// Control finds a leader by a key, so this has one for each lane.
const std::vector<Bytes>& key_of_each_lane() {
  static const std::vector<Bytes> keys = [] {
    std::vector<Bytes> found(cluster::lane_count);
    for (unsigned number = 0, missing = cluster::lane_count; missing != 0; ++number) {
      Bytes key = std::to_string(number);
      Bytes& place = found[cluster::lane_of(key)];
      if (place.empty()) --missing;
      place = std::move(key);
    }
    return found;
  }();
  return keys;
}

struct LaneGroup {
  std::uint16_t node = 0;
  std::vector<std::size_t> lanes;
};

std::vector<LaneGroup> group_lanes(const Control& control) {
  std::vector<LaneGroup> groups;
  for (std::size_t lane = 0; lane < cluster::lane_count; ++lane) {
    const std::uint16_t node = control.home_elsewhere(key_of_each_lane()[lane]);
    auto open = std::ranges::find_if(groups, [&](const LaneGroup& each) {
      return each.node == node && each.lanes.size() < lanes_per_count;
    });
    if (open == groups.end()) open = groups.insert(open, {node, {}});
    open->lanes.push_back(lane);
  }
  return groups;
}

}  // namespace

// Follows a change of leader, which is likely during the seconds that a large fleet takes.
awaitable<std::optional<Json>> call_leader(Control* control, std::size_t lane, Json call) {
  constexpr std::uint64_t handover_seconds = 2;
  call["lanes"] = std::vector{lane};
  const Patience patience{HttpRequest{}, handover_seconds};
  while (true) {
    auto calling = call_node(control, control->home_elsewhere(key_of_each_lane()[lane]), call);
    std::optional<Json> answer = co_await std::move(calling);
    if (answer || patience.over()) co_return answer;
    auto moment = Patience::pause();
    co_await std::move(moment);
  }
}

awaitable<std::vector<std::optional<Json>>> call_all_leaders(Control* control, Json call) {
  std::vector<std::optional<Json>> answers;
  std::set<std::uint16_t> silent;  // Each further call could take its full time.
  const std::vector<LaneGroup> groups = group_lanes(*control);
  for (const LaneGroup& group : groups) {
    if (silent.contains(group.node)) continue;
    call["lanes"] = group.lanes;
    auto calling = call_node(control, group.node, call);
    std::optional<Json> answer = co_await std::move(calling);
    if (!answer) silent.insert(group.node);
    answers.push_back(std::move(answer));
  }
  co_return answers;
}

awaitable<std::optional<std::vector<Bytes>>> select_devices(Control* control, Bytes pattern,
                                                            Bytes condition, std::size_t limit) {
  const Json call{{"op", "select"}, {"pattern", pattern}, {"condition", condition}};
  std::vector<Bytes> ids;
  for (std::size_t lane = 0; lane < cluster::lane_count; ++lane) {
    auto calling = call_leader(control, lane, call);
    const std::optional<Json> answer = co_await std::move(calling);
    if (!answer) co_return std::nullopt;
    for (const Json& id : answer->at("ids")) ids.push_back(id.get<Bytes>());
    if (ids.size() > limit) co_return ids;
  }
  std::ranges::sort(ids);
  co_return ids;
}

awaitable<std::optional<CommandCounts>> count_commands(Control* control, Bytes id) {
  Json call{{"op", "count"}, {"id", id}};
  CommandCounts counts;
  const std::vector<LaneGroup> groups = group_lanes(*control);
  for (const LaneGroup& group : groups) {
    call["lanes"] = group.lanes;
    auto calling = call_node(control, group.node, call);
    const std::optional<Json> answer = co_await std::move(calling);
    if (!answer) co_return std::nullopt;
    counts.scanned += answer->at("scanned").get<std::uint64_t>();
    for (std::size_t state = 0; state < command_state_count; ++state) {
      counts.by_state[state] += answer->at("counts").at(state).get<std::uint64_t>();
    }
  }
  co_return counts;
}

awaitable<std::optional<CommandOutcomes>> apply_batch(Control* control, CommandBatch batch) {
  std::map<std::uint16_t, std::vector<std::size_t>> places;  // By node.
  for (std::size_t i = 0; i < batch.devices.size(); ++i)
    places[control->home_elsewhere(batch.devices[i])].push_back(i);
  Json call{{"op", "batch"},
            {"action", static_cast<unsigned>(batch.action)},
            {"id", batch.id},
            {"request", batch.request}};
  if (!batch.sender.name.empty()) call["sender"] = encode_base64(storage::encode_row(batch.sender));
  CommandOutcomes outcomes(batch.devices.size());
  for (const auto& part : places) {
    Json& devices = call["devices"] = Json::array();
    for (const std::size_t place : part.second) devices.push_back(batch.devices[place]);
    auto calling = call_node(control, part.first, call);
    const std::optional<Json> answer = co_await std::move(calling);
    if (!answer) co_return std::nullopt;
    for (std::size_t i = 0; i < part.second.size(); ++i) {
      const Json& each = answer->at("outcomes").at(i);
      if (each.is_null()) continue;
      outcomes[part.second[i]] = {static_cast<CommandState>(each.at(0).get<unsigned>()),
                                  each.at(1).get<WallMillis>(), each.at(2).get<Bytes>()};
    }
  }
  co_return outcomes;
}

awaitable<std::optional<std::vector<Bytes>>> find_unknown_devices(Control* control,
                                                                  std::vector<Bytes> ids) {
  std::map<std::uint16_t, std::vector<Bytes>> by_node;
  for (const Bytes& id : ids) by_node[control->home_elsewhere(id)].push_back(id);
  Json call{{"op", "batch"},
            {"action", static_cast<unsigned>(CommandBatch::Action::read)},
            {"id", ""},
            {"find_unknown", true}};
  ids.clear();
  for (const auto& part : by_node) {
    for (std::size_t first = 0; first < part.second.size(); first += ids_per_lookup) {
      const std::size_t end = std::min(first + ids_per_lookup, part.second.size());
      Json& devices = call["devices"] = Json::array();
      for (std::size_t i = first; i < end; ++i) devices.push_back(part.second[i]);
      auto calling = call_node(control, part.first, call);
      const std::optional<Json> answer = co_await std::move(calling);
      if (!answer || !answer->contains("unknown")) co_return std::nullopt;
      for (const Json& place : answer->at("unknown"))
        ids.push_back(part.second.at(first + place.get<std::size_t>()));
    }
  }
  std::ranges::sort(ids);
  co_return ids;
}

awaitable<std::optional<Bytes>> find_read_denial(Control* control, std::uint16_t node,
                                                 Bytes client_id, Bytes topic) {
  const Json call{{"op", "denial"}, {"client_id", client_id}, {"topic", topic}};
  for (const MemberFacts& member : control->members()) {
    if (member.number == node && member.state == "self") node = 0;
  }
  auto calling = call_node(control, node, call);
  const std::optional<Json> answer = co_await std::move(calling);
  if (!answer) co_return std::nullopt;
  co_return answer->at("denial").get<Bytes>();
}

}  // namespace naru::broker
