// broker/app/membership/restored_retained.cpp
#include "broker/app/membership/restored_retained.hpp"

#include <future>
#include <thread>

#include "broker/app/membership/read_nodes.hpp"
#include "broker/calls/wire_json.hpp"
#include "storage/base/log.hpp"

namespace naru::broker {

namespace {

// Members that were all restored elect no leaders until the last of them has started.
bool sees_all_leaders(NodeCluster& cluster, MemberNumber peer) {
  const auto answer = std::make_shared<std::promise<Bytes>>();
  std::future<Bytes> body = answer->get_future();
  HttpRequest request = ReadNodes::to_request();
  set_parameter(request, "local", "true");
  // No shard runs yet, so read_member() cannot make the call.
  cluster.ask(peer, {0, request.method, request.target, {}},
              [answer](const std::optional<passed::Response>& response) {
                answer->set_value(response && response->status == 200 ? response->body : Bytes{});
              });
  if (body.wait_for(Seconds{2}) != std::future_status::ready) return false;
  const auto reply = decode_wire<ReadNodes::Reply>(body.get());
  if (!reply) return false;
  std::size_t lanes = 0;
  for (const ReadNodes::Member& node : reply->nodes) lanes += node.lanes.value_or(0);
  return lanes == cluster::lane_count;
}

}  // namespace

bool has_outdated_retained(const NodeStore& store, const ClusterMembership& membership) {
  constexpr Seconds wait_max{6};  // For the links, and for an election.
  if (!store.last_run.is_restored || !membership.replication || !membership.directory ||
      !store.look->scan(storage::Family::retained, {}, {})->valid())
    return false;
  std::vector<MemberNumber> peers;
  for (const cluster::DirectoryMember& each : membership.directory->members) {
    if (!each.removed && each.number != membership.member) peers.push_back(each.number);
  }
  if (peers.empty()) return false;
  const auto is_intact = [&](MemberNumber peer) {
    return sees_all_leaders(*membership.cluster, peer);
  };
  const SystemClock clock;
  for (const Instant until = clock.now() + wait_max; clock.now() < until;) {
    if (std::ranges::any_of(peers, is_intact)) return true;
    std::this_thread::sleep_for(Millis{100});
  }
  log(Severity::warning, "store_rolled_back",
      {{"effect",
        "the cluster does not run without this node, so the retained messages of its backup "
        "return"}});
  return false;
}

}  // namespace naru::broker
