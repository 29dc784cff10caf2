// ClusterSimulation's part that judges what the nodes know, beside what clients saw.

#include <algorithm>
#include <cstdio>
#include <map>
#include <set>
#include <tuple>

#include "broker/mqtt/routing/retained_index.hpp"
#include "cluster/lanes/lane_id.hpp"
#include "test/sim/cluster_simulation.hpp"
#include "test/sim/device_check.hpp"
#include "test/sim/stream_check.hpp"

namespace naru::test {

using broker::LaneId, broker::MemberNumber;

namespace {
constexpr Seconds twice_most{3};  // Until who is taken over has heard of it, while all is well.
}  // namespace

// One client id, one connection: who is taken over may not have heard of it yet.
void ClusterSimulation::check_ids() {
  const bool all_is_well =
      all_are_met() && !network_->stands_still(now_) &&
      std::ranges::all_of(members_, [this](const auto& each) {
        return now_ >= each->disk_stalled_until && now_ >= each->disk_slow_until + each->sync_delay;
      });
  std::string twice = all_is_well ? clients_->connected_twice() : "";
  if (twice != twice_.client_id) twice_.since = now_;
  twice_.client_id = std::move(twice);
  if (twice_.client_id.empty() || now_ - twice_.since < twice_most) return;
  fail(twice_.client_id + " is connected twice");
  twice_.since = Instant::never();
}

// Every node knows of every other exactly what that one wants.
void ClusterSimulation::check_routes() {
  constexpr std::size_t all = 1'000'000;
  constexpr int clients = -1;  // Instead of a lane.
  using Rows = std::set<std::tuple<MemberNumber, Bytes, int>>;
  for (const auto& reader : members_) {
    Rows heard, wanted;
    const broker::FarRoutes far = reader->node->routes().far({{}, all, 0, {}});
    for (const auto& [filter, nodes] : far.filters) {
      for (const auto& [node, by] : nodes) {
        if (by.by_clients) heard.emplace(node, filter, clients);
        for (const LaneId lane : by.lanes) heard.emplace(node, filter, lane);
      }
    }
    for (const auto& writer : members_) {
      if (writer == reader) continue;
      for (const broker::RouteNews& news : writer->node->routes().tell_all()) {
        if (news.kind != broker::RouteNews::Kind::wanted) continue;
        const bool by_lane = news.by == broker::Route::Kind::lane;
        wanted.emplace(writer->options.member, news.filter, by_lane ? news.lane : clients);
      }
    }
    if (heard != wanted) fail("a node does not know what the others want");
    if (reader->node->routes().wrong_sums() != 0) fail("a node has heard of other routes");
  }
}

// Every node has the same retained messages.
void ClusterSimulation::check_retained() {
  using Copies = std::map<Bytes, std::pair<std::uint64_t, Bytes>>;
  std::vector<Copies> all;
  for (const auto& member : members_) {
    Copies& copies = all.emplace_back();
    for (std::uint16_t shard = 0; shard < member->node->shards(); ++shard) {
      const broker::RetainedIndex& index = member->node->shard(shard).lanes().retained();
      index.each_behind({}, [&](const Bytes& topic, const broker::RetainedMessage& retained) {
        if (!retained.message) {
          fail("a cleared topic is known for ever: " + topic);
        } else {
          copies[topic] = {retained.version, Bytes{retained.message->view().payload}};
        }
        return true;
      });
    }
    if (copies != all.front()) fail("two nodes have other retained messages");
  }
}

void ClusterSimulation::check_stream(const std::vector<const storage::KvStore*>& stores,
                                     const Timeline& timeline) {
  for (std::string& why : check_telemetry(stores, timeline)) fail(std::move(why));
  if (!has_devices(options_.seed)) return;
  for (std::string& why : check_devices(stores, timeline, result_.full_disks == 0))
    fail(std::move(why));
}

// At rest nothing waits for anybody.
void ClusterSimulation::check_queues() {
  for (const auto& member : members_) {
    for (LaneId lane = 0; lane < cluster::lane_count; ++lane) {
      broker::LaneState& state = member->node->home_of(lane).lane(lane);
      const bool is_home =
          member->node->shard(0).settings().cluster.home_of(lane) == member->options.member;
      for (const auto& [id, client] : state.clients()) {
        if (!is_home) fail("a lane has " + id + " on a node that is not its home");
        if (client.session && client.session->queue.size() != 0) {
          fail("messages stay in the queue of " + id);
        }
      }
      if (!state.seen().empty()) fail("a lane remembers a publish that cannot come again");
      for (const auto& [id, outbox] : state.outboxes()) {
        if (outbox.row.released) fail("a message that is owed stays, of " + outbox.row.client_id);
      }
    }
  }
}

void ClusterSimulation::check_ledger() {
  if (!commands_) return;
  commands_->read_all(broker(), now_);
  for (std::size_t i = 0; options_.verbose && i < commands_->seen().records().size(); ++i) {
    std::printf("device %s\n", commands_->seen().line(i).c_str());
  }
  for (const Violation& violation : commands_->check()) {
    fail(violation.checker + ": " + violation.text);
  }
  result_.commands = commands_->sent();
  result_.commands_succeeded = commands_->succeeded();
  result_.hash ^= commands_->seen().digest();
}

}  // namespace naru::test
