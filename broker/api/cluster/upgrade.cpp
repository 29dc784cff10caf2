// broker/api/cluster/upgrade.cpp
//
// POST /v1/cluster/upgrade: turns replication on in a cluster that has one copy of each lane.
#include <algorithm>
#include <nlohmann/json.hpp>

#include "broker/api/cluster/cluster_routes.hpp"
#include "broker/calls/control.hpp"
#include "broker/calls/lane_control.hpp"
#include "broker/calls/member_facts.hpp"
#include "broker/calls/peer_read.hpp"
#include "broker/net/http/json_text.hpp"
#include "cluster/lanes/directory.hpp"
#include "cluster/lanes/replica_plan.hpp"

namespace naru::broker {
namespace {

struct ReadWaitingMoves {
  struct Reply {
    std::uint64_t waiting = 0;
    NARU_WIRE_FIELDS(Reply, waiting)
  };
  static HttpRequest to_request() { return make_request("GET", "/v1/lanes/moves"); }
};

// Returns an empty string if the member is ready.
std::string obstacle_of(const MemberFacts& member) {
  const std::string name = member_label(member);
  if (!member.is_reachable()) {
    return name + " is unreachable; start it, or remove it with naru nodes --forget";
  }
  if (member.feature_level_max < cluster::replicated_level) {
    return name + " runs a release without replication, or has only just started; upgrade it first";
  }
  return member.disk_ok ? ""
                        : name + " is short of disk space; each node needs space for its replicas";
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): a coroutine.
awaitable<bool> is_resting(Control* control, MemberFacts member) {
  if (member.state == "self") co_return control->lanes()->moving().waiting == 0;
  const auto moves = co_await read_member<ReadWaitingMoves>(control, member.number);
  co_return moves.has_value() && moves->waiting == 0;
}

}  // namespace

// NOLINTNEXTLINE(performance-unnecessary-value-param): a coroutine.
Answer upgrade_cluster(Call call) {
  if (call.control->lanes() == nullptr) co_return refuse(409, "this node is not in a cluster");
  const Json upgraded{{"feature_level", cluster::replicated_level}};
  if (call.control->replication()) co_return reply(upgraded);
  const std::vector<MemberFacts> members = call.control->members();
  if (members.size() < cluster::lane_replicas) {
    co_return refuse(409, "replication needs three members; add a node or a witness first");
  }
  for (const MemberFacts& member : members) {
    if (const std::string obstacle = obstacle_of(member); !obstacle.empty())
      co_return refuse(409, obstacle);
    const bool rests = co_await is_resting(call.control, member);
    if (!rests) {
      co_return refuse(409,
                       member_label(member) +
                           " is moving lanes or does not answer; try again when it has finished");
    }
  }
  const auto writer = std::ranges::find_if(members, &MemberFacts::writes_directory);
  if (writer != members.end() && writer->state == "self") {
    call.control->begin_replication();
    co_return reply(upgraded, 202);
  }
  if (writer == members.end() || call.request.passed_on) {
    co_return refuse(421, "the nodes do not yet agree on the lane leaders; try again in a moment");
  }
  co_return co_await call_node(call.control, writer->number, call.request,
                               " did not answer, perhaps because it is restarting; see naru nodes");
}

}  // namespace naru::broker
