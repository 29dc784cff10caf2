// /v1/lanes/moves and /v1/drain: lanes that change their home, and a node that gives all of them
// away.

#include <algorithm>
#include <map>

#include <nlohmann/json.hpp>

#include "broker/api/cluster/cluster_routes.hpp"
#include "broker/calls/all_nodes.hpp"
#include "broker/calls/control.hpp"
#include "broker/calls/disconnect_pace.hpp"
#include "broker/calls/drain_facts.hpp"
#include "broker/calls/replication_facts.hpp"
#include "broker/services/metrics/scrape.hpp"
#include "broker/text/json/exact_json.hpp"
#include "cluster/lanes/lane_id.hpp"

namespace naru::broker {

namespace {

constexpr BytesView no_cluster = "this node is not in a cluster, so its lanes cannot be moved";

struct Wanted {
  std::vector<std::uint16_t> lanes;
  std::uint16_t to = 0;
};

std::optional<Wanted> parse_wanted(BytesView body) {
  const auto json = parse_json(body);
  const auto is_small = [](const Json& value) {
    const auto number = as_whole_number(value);
    return number && *number <= 0xffff;
  };
  const auto read_small = [](const Json& value) {
    return static_cast<std::uint16_t>(as_whole_number(value).value_or(0));
  };
  const bool fits = json && json->is_object() && json->contains("to") && is_small(json->at("to")) &&
                    json->contains("lanes") && json->at("lanes").is_array() &&
                    !json->at("lanes").empty() && std::ranges::all_of(json->at("lanes"), is_small);
  if (!fits) return std::nullopt;
  Wanted wanted{{}, read_small(json->at("to"))};
  for (const Json& lane : json->at("lanes")) wanted.lanes.push_back(read_small(lane));
  return wanted;
}

const MemberFacts* find_home(const std::vector<MemberFacts>& members, std::uint16_t lane) {
  const auto home = std::ranges::find_if(members, [&](const MemberFacts& member) {
    return std::ranges::find(member.lanes, lane) != member.lanes.end();
  });
  return home == members.end() ? nullptr : &*home;
}

Json moving_json(const MovingFacts& moving, const std::vector<MemberFacts>& members) {
  const cluster::MoveFailure& failure = moving.failure;
  Json json;
  json["step"] = moving.step;
  json["waiting"] = moving.waiting;
  json["failure"] = failure.empty() ? Json{} : Json(failure.text());
  json["explain"] =
      failure.empty() ? Json{} : Json(failure.text(member_label(members, failure.member)));
  return json;
}

HttpResponse no_such_lane(std::uint16_t lane) {
  return refuse(404, "there is no lane " + std::to_string(lane) + "; lanes are numbered 0 to " +
                         std::to_string(cluster::lane_count - 1));
}

std::uint16_t own_number(const std::vector<MemberFacts>& members) {
  return std::ranges::find(members, "self", &MemberFacts::state)->number;
}

// Any node can ask the cluster log to change the lanes' preferred leader.
HttpResponse move_replicated(LaneControl& control, const ReplicationStatus& status,
                             const Wanted& wanted, const std::vector<MemberFacts>& members) {
  const std::uint16_t highest = std::ranges::max(wanted.lanes);
  if (highest >= cluster::lane_count) return no_such_lane(highest);
  if (!status.has_majority) return refuse(503, minority_problem(status));
  const MemberFacts& to = *std::ranges::find(members, wanted.to, &MemberFacts::number);
  if (std::ranges::count(status.may_lead, wanted.to) == 0 || !to.is_reachable()) {
    return refuse(409,
                  member_label(to) + " cannot lead lanes: it is a witness, drained or unreachable");
  }
  control.move(wanted.lanes, wanted.to);
  return reply(Json{{"from", {own_number(members)}}}, 202);
}

}  // namespace

// POST /v1/lanes/moves {"lanes": [...], "to": NODE}: each is given away by the node it is on.
Answer move_lanes(Call call) {
  LaneControl* const control = call.control->lanes();
  if (control == nullptr) co_return refuse(409, no_cluster);
  const std::optional<Wanted> wanted = parse_wanted(call.request.body);
  if (!wanted) co_return refuse(400, R"(give {"lanes": [numbers], "to": the number of a node})");
  const std::vector<MemberFacts> members = call.control->members();
  const auto to = std::ranges::find(members, wanted->to, &MemberFacts::number);
  if (to == members.end()) {
    co_return refuse(404, "there is no node " + std::to_string(wanted->to) + "; see naru nodes");
  }
  if (const auto status = control->replication()) {
    co_return move_replicated(*control, *status, *wanted, members);
  }
  std::map<std::uint16_t, std::vector<std::uint16_t>> homes;
  for (const std::uint16_t lane : wanted->lanes) {
    const MemberFacts* const home = find_home(members, lane);
    if (home == nullptr) co_return no_such_lane(lane);
    if (home->number != wanted->to)
      homes[home->state == "self" ? std::uint16_t{0} : home->number].push_back(lane);
  }
  Json body;
  Json& from = body["from"] = Json::array();
  for (const auto& [home, lanes] : homes) {
    if (home == 0) {
      control->move(lanes, wanted->to);
    } else if (call.request.passed_on) {
      co_return refuse(421,
                       "the nodes do not yet agree on the lane leaders; try again in a moment");
    } else {
      HttpRequest request = call.request;
      request.body = Json{{"lanes", lanes}, {"to", wanted->to}}.dump();
      auto calling = call_node(call.control, home, std::move(request),
                               ", which leads some of these lanes, is unreachable");
      HttpResponse response = co_await std::move(calling);
      if (response.status >= 300) co_return response;
    }
    from.push_back(home == 0 ? own_number(members) : home);
  }
  co_return reply(body, 202);
}

namespace {

// Runs the route on the member that the parameter `node` names, or without it on this node.
Answer run_on_node(Call call, Answer (*route)(Call)) {
  if (call.control->lanes() == nullptr) co_return refuse(409, no_cluster);
  const auto node = number_parameter(call.request.query, "node", {0, 0xffff, 0});
  if (!node) co_return refuse(node.error());
  const std::vector<MemberFacts> members = call.control->members();
  const auto asked = std::ranges::find(members, *node, &MemberFacts::number);
  if (*node != 0 && asked == members.end()) {
    co_return refuse(404, "there is no node " + std::to_string(*node));
  }
  if (asked != members.end() && asked->state != "self" && !call.request.passed_on) {
    auto calling = call_node(call.control, asked->number, call.request, " is unreachable");
    co_return co_await std::move(calling);
  }
  Answer answering = route(std::move(call));
  HttpResponse own = co_await std::move(answering);
  co_return own;
}

Answer own_moves(Call call) {
  co_return reply(moving_json(call.control->lanes()->moving(), call.control->members()));
}

// GET /v1/drain: what is still on this node. `safe`: nothing is, and it can be stopped for good.
Answer own_drain(Call call) {
  LaneControl* const control = call.control->lanes();
  const MovingFacts moving = control->moving();
  std::size_t lanes = 0;
  for (const MemberFacts& member : call.control->members()) {
    if (member.state == "self") lanes = member.lanes.size();
  }
  auto scraping = scrape_shards(call.control);
  const Scrape shards = co_await std::move(scraping);
  const std::uint64_t spooled = shards.node.spooled;
  const std::vector<MemberFacts> members = call.control->members();
  Json body = moving_json(moving, members);
  std::optional<StopObstacle> obstacle;
  if (const auto status = control->replication()) {
    const std::uint16_t self = own_number(members);
    obstacle = find_stop_obstacle(*status, members, self);
    body["catching_up"] = obstacle && obstacle->is_catching_up;
    body["stop_conflicts"] = list_stop_conflicts(*status, members, self);
    body["handed_over"] =
        moving.draining && moving.connections == 0 && !can_hand_over_lane(*status, self);
  }
  if (obstacle) {
    body["failure"] = obstacle->failure;
    body["explain"] = obstacle->explanation;
  }
  body["draining"] = moving.draining;
  body["rate"] = moving.drain_rate == 0 ? Json{} : Json(moving.drain_rate);
  body["lanes"] = lanes;
  body["connections"] = moving.connections;
  body["spooled"] = spooled;  // Of its clients, for nodes that are away.
  body["safe"] =
      moving.draining && lanes == 0 && moving.connections == 0 && spooled == 0 && !obstacle;
  co_return reply(body);
}

// POST /v1/drain, and DELETE, which takes it back.
Answer begin_own_drain(Call call) {
  LaneControl* const control = call.control->lanes();
  const auto rate = number_parameter(call.request.query, "rate", {1, DisconnectPace::rate_max, 0});
  if (!rate) co_return refuse(rate.error());
  if (*rate != 0 && !control->replication()) {
    co_return refuse(
        409,
        "a drain cannot keep a rate in an unreplicated cluster, where clients are "
        "disconnected when their lane moves; omit the rate, or run naru cluster upgrade");
  }
  const auto force = flag_parameter(call.request.query, "force");
  if (!force) co_return refuse(force.error());
  if (*force && !control->replication()) {
    co_return refuse(409,
                     "a drain cannot be forced in an unreplicated cluster; to stop the whole "
                     "cluster, stop its nodes without a drain");
  }
  const std::vector<MemberFacts> members = call.control->members();
  const bool has_heir = std::ranges::any_of(
      members, [](const MemberFacts& member) { return member.linked && member.state != "self"; });
  if (!has_heir && !*force)
    co_return refuse(409, "no other node is available to take over this node's lanes and clients");
  if (*rate != 0) control->pace_drain(static_cast<std::uint32_t>(*rate));
  control->drain(true);
  co_return reply(Json{{"draining", true}}, 202);
}

Answer end_own_drain(Call call) {
  call.control->lanes()->drain(false);
  co_return reply(Json{{"draining", false}}, 202);
}

}  // namespace

Answer get_moves(Call call) { return run_on_node(std::move(call), own_moves); }
Answer get_drain(Call call) { return run_on_node(std::move(call), own_drain); }
Answer begin_drain(Call call) { return run_on_node(std::move(call), begin_own_drain); }
Answer end_drain(Call call) { return run_on_node(std::move(call), end_own_drain); }

}  // namespace naru::broker
