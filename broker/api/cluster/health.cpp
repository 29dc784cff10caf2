// /v1/health: whether the process lives, and whether it can do its work. The socket opens when the
// store has been recovered, so that whoever gets an answer need not ask for that.

#include <algorithm>

#include <boost/asio/co_spawn.hpp>
#include <boost/asio/detached.hpp>
#include <boost/asio/this_coro.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <nlohmann/json.hpp>

#include "broker/api/cluster/cluster_routes.hpp"
#include "broker/calls/ask.hpp"
#include "broker/calls/replication_facts.hpp"
#include "broker/records/record_mirror.hpp"
#include "broker/shard/shard_core.hpp"

namespace naru::broker {

namespace {

constexpr std::uint64_t tick_seconds = 1;

enum class ShardHealth : std::uint8_t { silent, paused, serving };
using ShardHealths = std::vector<ShardHealth>;

awaitable<void> ask_shard(Control* control, std::uint16_t shard,
                          std::shared_ptr<ShardHealths> all) {
  Question<bool> question = [](ShardCore& core) { return core.settings().cluster.can_publish(); };
  auto asking = ask(control, shard, std::move(question));
  const bool can_publish = co_await std::move(asking);
  (*all)[shard] = can_publish ? ShardHealth::serving : ShardHealth::paused;
}

// Asks all shards at once. A paused one is asked again, since every lane move pauses it briefly.
awaitable<ShardHealths> ask_shards(Control* control, HttpRequest request) {
  auto all = std::make_shared<ShardHealths>(control->shards(), ShardHealth::silent);
  auto executor = co_await boost::asio::this_coro::executor;
  const auto ask_those = [&](ShardHealth health) {
    for (std::uint16_t shard = 0; shard < control->shards(); ++shard) {
      if ((*all)[shard] != health) continue;
      boost::asio::co_spawn(executor, ask_shard(control, shard, all), boost::asio::detached);
    }
  };
  ask_those(ShardHealth::silent);
  const Patience patience{request, tick_seconds};
  while (!patience.over() && std::ranges::count(*all, ShardHealth::serving) != std::ssize(*all)) {
    auto moment = Patience::pause();
    co_await std::move(moment);
    ask_those(ShardHealth::paused);
  }
  co_return *all;
}

std::vector<std::string> reasons_not_ready(Control& control, const ShardHealths& shards) {
  const NodeFacts facts = control.facts();
  std::vector<std::string> reasons;
  if (std::ranges::none_of(facts.listeners, &BytesView::empty,
                           &NodeFacts::Listener::http_protocol)) {
    reasons.emplace_back(facts.listeners.empty() ? "no listener is open"
                                                 : "no MQTT listener is open");
  }
  for (std::size_t shard = 0; shard < shards.size(); ++shard) {
    if (shards[shard] != ShardHealth::silent) continue;
    reasons.push_back("shard " + std::to_string(shard) + " did not answer within " +
                      std::to_string(tick_seconds) + " s");
  }
  const std::optional<ReplicationStatus> replication = control.replication();
  if (replication && !replication->has_majority) {
    reasons.push_back(minority_problem(*replication));
  } else if (replication && replication->yields_to != 0) {
    reasons.push_back(link_problem(*replication, control.members()));
  } else if (replication && replication->is_witness) {
    reasons.emplace_back("this node is a witness and accepts no clients");
  } else if (std::ranges::count(shards, ShardHealth::paused) != 0) {
    reasons.emplace_back(
        "QoS 1 and 2 publishes are paused until this node knows the subscriptions of all members; "
        "see naru nodes");
  }
  if (std::string problem = key_problem(control.members()); !problem.empty()) {
    reasons.push_back(std::move(problem));
  }
  if (!facts.commits.stall.empty()) reasons.push_back(facts.commits.stall);
  if (!facts.room.sessions) {
    reasons.push_back(
        "the disk is " + std::to_string(facts.disk_percent) +
        " % full; messages for persistent sessions are rejected until space is freed");
  }
  if (facts.memory_is_high) {
    reasons.emplace_back("memory_limit is reached; new clients and stored messages are rejected");
  }
  LaneControl* const lanes = control.lanes();
  if (lanes != nullptr && lanes->moving().draining) {
    reasons.emplace_back("this node is drained and accepts no clients");
  }
  return reasons;
}

}  // namespace

bool accepts_clients(Control& control) {
  if (control.lanes() != nullptr && control.lanes()->moving().draining) return false;
  const std::optional<ReplicationStatus> status = control.replication();
  return !status || (status->has_majority && status->yields_to == 0 && !status->is_witness);
}

// GET /v1/health/live
Answer get_live(Call call) {
  const auto must_accept = flag_parameter(call.request.query, "accepting");
  if (!must_accept) co_return refuse(must_accept.error());
  // Only with this status does HAProxy avoid a server and still keep its connections.
  if (*must_accept && !accepts_clients(*call.control))
    co_return refuse(404, "this node accepts no new clients; see GET /v1/health/ready");
  Json body;
  body["live"] = true;
  co_return reply(body);
}

// GET /v1/health/ready
Answer get_ready(Call call) {
  auto asking = ask_shards(call.control, call.request);
  const ShardHealths shards = co_await std::move(asking);
  std::vector<std::string> reasons = reasons_not_ready(*call.control, shards);
  // On the API's Unix socket the caller is known, and needs no token.
  const bool needs_tokens =
      call.mirror != nullptr && !call.request.peer.network.empty() && call.request.caller.empty();
  if (reasons.empty() && needs_tokens && !call.mirror->records()) {
    reasons.emplace_back("this node has not read the tokens from its cluster yet");
  }
  Json body;
  body["ready"] = reasons.empty();
  body["reasons"] = reasons;
  co_return reply(body, reasons.empty() ? 200 : 503);
}

}  // namespace naru::broker
