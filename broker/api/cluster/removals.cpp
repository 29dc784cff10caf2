// broker/api/cluster/removals.cpp
//
// The routes that remove members, and that restart the lanes which were lost with them.
#include <algorithm>

#include <nlohmann/json.hpp>

#include "broker/api/cluster/cluster_routes.hpp"
#include "broker/calls/all_nodes.hpp"
#include "broker/calls/control.hpp"
#include "broker/calls/replication_facts.hpp"
#include "broker/net/http/json_text.hpp"
#include "broker/session/leader/record_set.hpp"
#include "storage/base/log.hpp"

namespace naru::broker {

namespace {

constexpr std::uint64_t gone_seconds = 5, restart_seconds = 20;

// Waits until this node no longer counts the member, so that the caller's next request sees that.
awaitable<bool> await_gone(Control* control, std::uint16_t number, Patience patience) {
  while (true) {
    const std::vector<MemberFacts> members = control->members();
    const auto member = std::ranges::find(members, number, &MemberFacts::number);
    if (member == members.end() || member->details.is_removed) co_return true;
    if (patience.over()) co_return false;
    co_await Patience::pause();
  }
}

auto find_numbered(const std::vector<MemberFacts>& members, BytesView number) {
  return std::ranges::find_if(
      members, [&](const MemberFacts& each) { return std::to_string(each.number) == number; });
}

HttpResponse no_such_node(const Bytes& number) {
  return refuse(404,
                "there is no node " + number + " in this cluster; use a number from naru nodes");
}

HttpResponse refuse_removal(const ReplicationStatus& status,
                            const std::vector<MemberFacts>& members, std::uint16_t number) {
  const auto lanes = std::span{status.groups}.first(cluster::lane_count);
  const auto needing = std::ranges::count_if(
      lanes, [&](const LaneStatus& lane) { return needs_member(status, lane, number); });
  const auto without_copy = std::ranges::count_if(lanes, [&](const LaneStatus& lane) {
    return std::ranges::count(lane.voters, number) != 0 &&
           std::ranges::find_first_of(lane.voters, status.reached) == lane.voters.end();
  });
  std::string text = status.has_majority ? ""
                                         : "this node does not reach a majority, so the others may "
                                           "still be running across a network partition. ";
  text += std::to_string(needing) + " lanes have no working majority without " +
          member_label(members, number) +
          ", so start it if you can. If it is permanently lost, run `naru nodes --forget " +
          member_argument(members, number) +
          " --force`; messages that only lost nodes had stored are then lost, and their erasures "
          "are undone";
  if (without_copy != 0)
    text += ", and so are all sessions, streams and commands of " + std::to_string(without_copy) +
            " lanes that no reachable node has";
  return refuse(409, text);
}

// If every group has a majority without the member, the cluster log removes it and nothing is lost.
Answer forget_replica(Call call, std::uint16_t number, ReplicationStatus status, bool is_forced) {
  const std::vector<MemberFacts> members = call.control->members();
  const std::size_t replicas = replicas_on(status, number);
  const auto waits_for_it = [&](const LaneStatus& group) {
    return lacks_quorum(status, group) && needs_member(status, group, number);
  };
  bool needs_force = !status.has_majority || std::ranges::any_of(status.groups, waits_for_it);
  if (!needs_force) {
    if (std::ranges::count(status.removed, number) != 0)
      co_return no_such_node(std::to_string(number));
    call.control->give_up_member(number, false);
    auto waiting = await_gone(call.control, number, Patience{call.request, gone_seconds});
    const bool is_gone = co_await std::move(waiting);
    status = call.control->replication().value_or(status);
    const auto is_blocked = [&](const LaneStatus& group) {
      return group.leader == 0 && needs_member(status, group, number);
    };
    needs_force = !is_gone;
    if (needs_force && std::ranges::none_of(status.groups, is_blocked))
      co_return refuse(503, member_label(members, number) + " is still a member; try again");
  }
  if (needs_force && !is_forced) co_return refuse_removal(status, members, number);
  if (needs_force) call.control->give_up_member(number, true);
  co_return reply(
      Json{{"forgotten", number}, {"lanes", 0}, {"replicas", replicas}, {"forced", needs_force}});
}

// Returns an empty string if the member's lanes and replicas can go to the others.
std::string retirement_obstacle(Control& control, const std::vector<MemberFacts>& members,
                                std::uint16_t number) {
  const auto absent = std::ranges::find_if_not(members, &MemberFacts::is_reachable);
  if (absent != members.end())
    return member_label(*absent) +
           " is unreachable; start it, or remove it with naru nodes --forget " +
           member_argument(members, absent->number);
  const std::optional<ReplicationStatus> status = control.replication();
  const bool has_heir =
      status ? std::ssize(status->may_lead) > std::ranges::count(status->may_lead, number)
             : members.size() > 1;
  return has_heir ? ""
                  : "no other member can take over its data; witnesses and drained nodes cannot";
}

Json stuck_json(const std::vector<StuckLane>& stuck) {
  Json json{{"empty", Json::array()}, {"outdated", Json::array()}, {"includes_record_set", false}};
  for (const StuckLane& each : stuck) {
    json[each.has_copy ? "outdated" : "empty"].push_back(each.lane);
    if (each.lane == cluster::lane_of(RecordSet::key)) json["includes_record_set"] = true;
  }
  return json;
}

}  // namespace

// DELETE /v1/nodes/NUMBER. If the lost member wrote the directory, the node that is asked takes
// over.
Answer forget_node(Call call) {
  const Bytes& number = call.request.path[2];
  const std::vector<MemberFacts> members = call.control->members();
  const auto lost = find_numbered(members, number);
  std::optional<ReplicationStatus> status = call.control->replication();
  // An earlier release may have removed a member whose vote is still needed.
  const std::uint64_t wanted = parse_number(number).value_or(0);
  const bool was_removed = status && std::ranges::count(status->removed, wanted) != 0;
  if (lost == members.end() && !was_removed) co_return no_such_node(number);
  if (lost != members.end() && lost->is_reachable()) {
    co_return refuse(409, member_label(*lost) +
                              " is reachable; only a permanently lost node can be removed. For a "
                              "running one, use naru cluster retire " +
                              member_argument(members, lost->number));
  }
  const auto forced = flag_parameter(call.request.query, "force");
  if (!forced) co_return refuse(forced.error());
  if (status) {
    co_return co_await forget_replica(call, static_cast<std::uint16_t>(wanted), std::move(*status),
                                      *forced);
  }
  const auto seen = std::ranges::count_if(members, &MemberFacts::is_reachable);
  const auto away = std::ranges::count(members, "left", &MemberFacts::state);  // In good order.
  if (!*forced && 2 * seen <= std::ssize(members) - away) {
    co_return refuse(
        409, "this node reaches only " + std::to_string(seen) + " of " +
                 std::to_string(members.size()) +
                 " nodes, so the others may still be running across a network partition; if " +
                 member_label(*lost) + " really is permanently lost, run `naru nodes --forget " +
                 member_argument(members, lost->number) + " --force`");
  }
  const auto writer = std::ranges::find_if(members, &MemberFacts::writes_directory);
  if (writer != members.end() && writer->state != "self" && writer != lost) {
    HttpResponse response = co_await call_node(call.control, writer->number, call.request,
                                               ", which assigns the lanes, is unreachable");
    if (response.status == 200) {
      auto waiting = await_gone(call.control, lost->number, Patience{call.request, gone_seconds});
      co_await std::move(waiting);
    }
    co_return response;
  }
  const std::size_t lanes = lost->lanes.size();
  call.control->give_up_member(lost->number, false);
  auto waiting = await_gone(call.control, lost->number, Patience{call.request, gone_seconds});
  const bool is_gone = co_await std::move(waiting);
  if (!is_gone)
    co_return refuse(503, member_label(*lost) + " is still a member; see the log for the reason");
  co_return reply(Json{{"forgotten", lost->number}, {"lanes", lanes}});
}

// POST /v1/nodes/NUMBER/retire: does the next step. The caller repeats it until `retired` is true.
Answer retire_node(Call call) {
  const std::vector<MemberFacts> members = call.control->members();
  const auto member = find_numbered(members, call.request.path[2]);
  if (member == members.end()) co_return no_such_node(call.request.path[2]);
  const std::uint16_t number = member->number;
  if (const std::string obstacle = retirement_obstacle(*call.control, members, number);
      !obstacle.empty())
    co_return refuse(409, obstacle);
  HttpResponse drain;  // The member starts its retirement, and responds as GET /v1/drain.
  if (member->state == "self") {
    call.control->lanes()->retire();
    drain = co_await get_drain(call);
    if (call.request.passed_on) co_return drain;
  } else {
    drain = co_await call_node(call.control, number, call.request, " did not answer; try again");
  }
  if (drain.status != 200) co_return drain;
  Json progress = parse_json(drain.body).value_or(Json::object());
  const std::optional<ReplicationStatus> status = call.control->replication();
  progress["replicas"] = status ? groups_holding(*status, number) : 0;
  progress["retired"] = false;
  if (!progress.value("safe", false) || progress["replicas"] != 0 || !member->lanes.empty())
    co_return reply(progress);
  if (const auto writer = std::ranges::find_if(members, &MemberFacts::writes_directory);
      status || writer->state == "self") {
    call.control->give_up_member(number, false);
  } else {
    drain = co_await call_node(call.control, writer->number, call.request);
  }
  auto waiting = await_gone(call.control, number, Patience{call.request, gone_seconds + 2});
  const bool is_gone = co_await std::move(waiting);
  progress["retired"] = is_gone;
  co_return reply(progress);
}

// GET /v1/lanes/lost
Answer list_lost_lanes(Call call) {
  const ReplicationStatus status = call.control->replication().value_or(ReplicationStatus{});
  co_return reply(stuck_json(status.stuck));
}

// POST /v1/lanes/lost/restart
Answer restart_lost_lanes(Call call) {
  const std::optional<ReplicationStatus> status = call.control->replication();
  if (!status)
    co_return refuse(
        409,
        "this is not a replicated cluster; naru nodes --forget restarts the lanes of a lost node");
  if (!awaited_voters(*status).empty() || (status->stuck.empty() && status->has_outage)) {
    co_return refuse(409,
                     "the lanes without a leader may still return; first start or remove the "
                     "members that naru nodes names, and wait 30 seconds");
  }
  if (!status->stuck.empty())
    log(Severity::warning, "lanes_restarted", {{"lanes", dump(stuck_json(status->stuck))}});
  call.control->lanes()->restart_stuck_lanes();
  const Patience patience{call.request, restart_seconds};
  for (const StuckLane& each : status->stuck) {
    while (call.control->replication().value_or(*status).groups[each.lane].leader == 0) {
      if (patience.over())
        co_return refuse(503, "not all lanes have a leader yet; see naru nodes, and try again");
      co_await Patience::pause();
    }
  }
  co_return reply(stuck_json(status->stuck));
}

}  // namespace naru::broker
