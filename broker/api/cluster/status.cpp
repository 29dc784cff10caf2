// GET /v1/status: the node, its health, and everything it counts.

#include <optional>
#include <utility>

#include <nlohmann/json.hpp>

#include "broker/api/clients/client_facts.hpp"
#include "broker/api/cluster/cluster_routes.hpp"
#include "broker/api/cluster/memory_users.hpp"
#include "broker/api/cluster/nodes.hpp"
#include "broker/api/streams/unread_letters.hpp"
#include "broker/calls/ask.hpp"
#include "broker/calls/drain_facts.hpp"
#include "broker/services/metrics/counters.hpp"
#include "broker/services/metrics/scrape.hpp"
#include "broker/services/sinks/sink_json.hpp"
#include "broker/services/streams/lane_tally.hpp"
#include "broker/shard/shard_core.hpp"

namespace naru::broker {

namespace {

Json node_json(const NodeFacts& facts, std::uint16_t shards) {
  Json node;
  node["id"] = facts.id;
  node["version"] = facts.version;
  node["uptime_s"] = facts.uptime_s;
  node["store_time"] = facts.store_time;
  node["shards"] = shards;
  return node;
}

Json bridge_json(const NodeFacts::Bridge& bridge, std::uint64_t queued) {
  Json json;
  json["name"] = bridge.name;
  json["connected"] = bridge.connected;
  json["state"] = bridge.state;
  json["address"] = bridge.address;
  json["client_id"] = bridge.client_id;
  json["queued"] = queued;
  json["sent"] = bridge.sent;
  json["received"] = bridge.received;
  json["dropped"] = bridge.dropped;
  return json;
}

// What waits for each of them, in its session; a removed one is told of while it has one.
awaitable<Json> bridges_json(Control* control, std::vector<NodeFacts::Bridge> bridges) {
  Json list = Json::array();
  for (const NodeFacts::Bridge& bridge : bridges) {
    using Queued = std::optional<std::uint64_t>;
    Question<Queued> question = [id = bridge.client_id](ShardCore& core) {
      const auto client = find_client(core, id);
      return client && client->session ? Queued{client->queued} : std::nullopt;
    };
    auto asking = ask<Queued>(control, control->shard_of(bridge.client_id), question);
    const Queued queued = co_await std::move(asking);
    if (bridge.removed && !queued) continue;
    list.push_back(bridge_json(bridge, queued.value_or(0)));
  }
  co_return list;
}

Json commits_json(const NodeFacts::Commits& commits) {
  Json json;
  json["commits"] = commits.commits;
  json["units"] = commits.units;
  json["sync_us_p50"] = commits.times.bound_us(0.5);
  json["sync_us_p99"] = commits.times.bound_us(0.99);
  return json;
}

Json status_json(const NodeFacts& facts, std::uint16_t shards, const Scrape& total,
                 const LaneTally& lanes) {
  Json status;
  status["node"] = node_json(facts, shards);
  status["health"] = facts.problems.empty() ? "green" : "red";
  status["problems"] = facts.problems;
  status["connections"] = total.node.connections;
  status["sessions"] = lanes.sessions.sessions;
  status["sessions_connected"] = lanes.sessions.connected;
  status["subscriptions"] = facts.subscriptions;
  status["retained"] = total.node.retained;
  status["queued_messages"] = lanes.sessions.messages;
  status["delayed_messages"] = total.node.delayed;
  status["spooled_messages"] = total.node.spooled;
  Json& counters = status["counters"] = Json::object();
  for (const auto& row : counter_rows()) {
    counters[short_name(row)] = total.counters.*row.member;
  }
  status["commits"] = commits_json(facts.commits);
  if (facts.usage) status["usage"] = usage_json(*facts.usage);
  Json& streams = status["streams"] = Json::array();
  for (const NodeFacts::Stream& stream : all_streams(facts, lanes.streams)) {
    streams.push_back(stream_json(stream.name, lanes.streams));
  }
  status["commands"]["open"] = lanes.commands_open;
  status["commands"]["ended"] = lanes.commands_ended;
  Json& listeners = status["listeners"] = Json::array();
  for (const NodeFacts::Listener& listener : facts.listeners) {
    Json& json = listeners.emplace_back();
    json["address"] = listener.address;
    json["port"] = listener.port;
    if (!listener.http_protocol.empty()) json["protocol"] = listener.http_protocol;
  }
  return status;
}

// A warning that this node has too, such as a paused sink, is listed once.
std::vector<std::string> cluster_warnings(Control& control, const NodeFacts& facts) {
  std::vector<std::string> warnings = control.own_warnings(facts);
  for (const MemberFacts& member : control.members()) {
    for (const std::string& each : member.details.warnings) {
      if (std::ranges::count(warnings, each) == 0)
        warnings.push_back("on " + member_label(member) + ": " + each);
    }
  }
  if (const auto status = control.replication()) {
    if (std::string warning = drain_warning(*status, control.members()); !warning.empty())
      warnings.push_back(std::move(warning));
  }
  return warnings;
}

}  // namespace

Answer get_status(Call call) {
  auto scraping = scrape_shards(call.control);
  const Scrape total = co_await std::move(scraping);
  auto counting = tally_lanes(call.control);
  const LaneTally lanes = co_await std::move(counting);
  NodeFacts facts = call.control->facts();
  auto naming = name_memory_users(call.control, &facts);
  co_await std::move(naming);
  if (Bytes problem = restore_problem(call); !problem.empty())
    facts.problems.push_back(std::move(problem));
  Json status = status_json(facts, call.control->shards(), total, lanes);
  auto bridging = bridges_json(call.control, facts.bridges);
  Json bridges = co_await std::move(bridging);
  status["warnings"] = cluster_warnings(*call.control, facts);
  // A cluster with a problem is not asked, because the status must not wait for a node.
  if (call.control->lanes() == nullptr || facts.problems.empty()) {
    auto checking = ask_unread_letters(call, facts.sinks);
    const std::string unread = co_await std::move(checking);
    if (!unread.empty()) status["warnings"].push_back(unread);
  }
  status["format_version"] = call.control->format().version;
  status["behaviour"] = name_of(behaviour_in_force);
  if (call.control->lanes() != nullptr) status["cluster"] = cluster_json(*call.control);
  status["bridges"] = std::move(bridges);
  auto sinking = ask_sinks(call.control, facts.sinks);
  const std::vector<SinkFacts> sinks = co_await std::move(sinking);
  status["sinks"] = sinks_json(sinks, call.control->wall());
  co_return reply(status);
}

}  // namespace naru::broker
