// What GET /v1/metrics is made of.

#include <utility>

#include "broker/mqtt/routing/retained_index.hpp"
#include "broker/services/metrics/counters.hpp"
#include "broker/services/metrics/metrics.hpp"
#include "broker/services/metrics/scrape.hpp"
#include "broker/services/sinks/sink_json.hpp"
#include "broker/services/streams/rule_totals.hpp"
#include "broker/session/front/front.hpp"
#include "broker/session/leader/spool.hpp"
#include "broker/shard/shard_core.hpp"

namespace naru::broker {

namespace {

void add_shard(Scrape& scrape, ShardCore& core) {
  NodeStats& node = scrape.node;
  add_stats(scrape.counters, core.counters(), counter_rows());
  node.connections += core.front().connections().size();
  node.retained += core.lanes().retained().size();
  node.delayed += core.lanes().delayed();
  node.spooled += core.lanes().spool().size();
  node.uncommitted += core.lanes().pending_bytes();
  if ((core.front().pressure() & on_disk) != 0) ++node.shards_paused;
  ++node.shards;
}

void add_lanes(Scrape& scrape, const LaneTally& lanes, const NodeFacts& facts) {
  NodeStats& node = scrape.node;
  node.sessions = lanes.sessions.sessions;
  node.sessions_connected = lanes.sessions.connected;
  node.queued = lanes.sessions.messages;
  node.queued_bytes = lanes.sessions.bytes;
  node.queue_longest = lanes.sessions.longest;
  node.in_flight = lanes.sessions.in_flight;
  scrape.commands = lanes.commands;
  for (const NodeFacts::Stream& stream : all_streams(facts, lanes.streams)) {
    const auto found = lanes.streams.find(stream.name);
    const StreamTotals totals = found != lanes.streams.end() ? found->second : StreamTotals{};
    scrape.streams.push_back({{{"stream", stream.name}}, totals});
  }
}

void add_facts(Scrape& scrape, const NodeFacts& facts) {
  NodeStats& node = scrape.node;
  scrape.version = facts.version;
  node.uptime = facts.uptime_s;
  node.problems = facts.problems.size();
  node.backup_overdue = facts.is_backup_overdue ? 1 : 0;
  node.subscriptions = facts.subscriptions;
  node.commits = facts.commits.commits;
  node.units = facts.commits.units;
  node.commit_bytes = facts.commits.bytes;
  node.failed_units = facts.commits.failed;
  scrape.commit_times = facts.commits.times;
  scrape.commit_waits = facts.commits.waits;
  node.memory_used = facts.memory_used;
  node.memory_limit = facts.memory_limit;
  node.memory_high = facts.memory_is_high ? 1 : 0;
  node.disk_percent = facts.disk_percent;
  node.ended_for_space = facts.sessions_ended_for_space;
  node.room_streams = facts.room.streams ? 1 : 0;
  node.room_sessions = facts.room.sessions ? 1 : 0;
  node.room_commands = facts.room.ledger ? 1 : 0;
}

void add_bridges(Scrape& scrape, const NodeFacts& facts) {
  for (const NodeFacts::Bridge& each : facts.bridges) {
    if (each.removed) continue;
    const std::uint64_t connected = each.connected ? 1 : 0;
    scrape.bridges.push_back({{{"bridge", each.name}},
                              {connected, each.sent, each.received, each.dropped, each.repeated}});
  }
}

void add_expiries(Scrape& scrape, const NodeFacts& facts) {
  for (const NodeFacts::Expiry& each : facts.expiries) {
    scrape.certificates.push_back(
        {{{"used_by", each.used_by}, {"option", each.option}}, {each.at / 1000}});
  }
}

void add_sinks(Scrape& scrape, const std::vector<SinkFacts>& sinks, WallMillis now) {
  for (const SinkFacts& each : sinks) {
    const std::uint64_t stalled = each.state == SinkCore::State::stalled ? 1 : 0;
    const SinkCounters& counters = each.counters;
    scrape.sinks.push_back({{{"sink", each.name}},
                            {stalled, each.lag.records, lag_seconds(each.lag, now),
                             counters.delivered, counters.buried, counters.lost, counters.targets,
                             each.state == SinkCore::State::paused ? 1u : 0u}});
  }
}

void add_sources(Scrape& scrape, const std::vector<SourceFacts>& sources) {
  for (const SourceFacts& each : sources) {
    const std::uint64_t stalled = each.state == SourceCore::State::stalled ? 1 : 0;
    scrape.sources.push_back(
        {{{"source", each.name}},
         {stalled, each.lag, each.counters.published, each.counters.buried, each.counters.lost}});
  }
}

void add_rules(Scrape& scrape, const std::vector<RuleTotals>& rules) {
  for (const RuleTotals& each : rules) scrape.rules.push_back({{{"rule", each.name}}, each.counts});
}

void add_store(Scrape& scrape, const StoreFacts& store) {
  NodeStats& node = scrape.node;
  node.disk_free = store.free_bytes;
  if (store.full_in)
    scrape.disk_forecast = DiskForecastStats{static_cast<std::uint64_t>(store.full_in->count())};
  node.store_log = store.log_bytes;
  node.store_buffers = store.buffer_bytes;
  node.writes_stopped = store.writes_stopped ? 1 : 0;
  for (const StoreFacts::Part& family : store.families) node.store_files += family.bytes;
}

}  // namespace

awaitable<Scrape> scrape_shards(Control* control) {
  const auto scrape = std::make_shared<Scrape>();  // The shards write to it one at a time.
  for (std::uint16_t shard = 0; shard < control->shards(); ++shard) {
    auto adding = control->run(shard, [scrape](ShardCore& core) { add_shard(*scrape, core); });
    co_await std::move(adding);
  }
  co_return std::move(*scrape);
}

awaitable<Scrape> gather_scrape(Control* control) {
  auto scraping = scrape_shards(control);
  Scrape scrape = co_await std::move(scraping);
  auto asking = ask_rules(control);
  const std::vector<RuleTotals> rules = co_await std::move(asking);
  auto counting = tally_lanes(control);
  const LaneTally lanes = co_await std::move(counting);
  auto reading = control->store_facts();
  const StoreFacts store = co_await std::move(reading);
  const NodeFacts facts = control->facts();
  auto sinking = ask_sinks(control, facts.sinks);
  const std::vector<SinkFacts> sinks = co_await std::move(sinking);
  add_lanes(scrape, lanes, facts);
  add_facts(scrape, facts);
  add_rules(scrape, rules);
  add_bridges(scrape, facts);
  add_expiries(scrape, facts);
  add_sinks(scrape, sinks, control->wall());
  add_sources(scrape, facts.sources);
  add_store(scrape, store);
  scrape.members = tally_members(control->members());
  scrape.replicas = tally_replicas(control->replication());
  co_return scrape;
}

}  // namespace naru::broker
