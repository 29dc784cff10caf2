#include "broker/app/node/node_status.hpp"

#include <array>
#include <cstdio>
#include <utility>

#include "broker/api/query/replication_facts.hpp"
#include "storage/tables/journal.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {

namespace {

constexpr Seconds commit_overdue{5};

std::vector<std::string> gather_problems(const NodeStatus& node, const NodeFacts& facts) {
  std::vector<std::string> problems = node.store.problems;
  const auto add = [&](std::vector<std::string> more) {
    for (std::string& each : more) {
      if (!each.empty()) problems.push_back(std::move(each));
    }
  };
  add({facts.commits.stall});
  add(node.resources.disk().problems());
  add(node.resources.memory().problems());
  add(problems_of(node.store.set_aside, node.membership.replication != nullptr));
  add(tls_problems(node.config, node.listeners, node.clock.wall()));
  add(node.bridges.tls_problems(node.clock.wall()));
  for (const SinkFacts& each : facts.sinks) add({problem_of(each)});
  for (const SourceFacts& each : facts.sources) add({problem_of(each)});
  add(member_problems(node.membership.members()));
  if (node.membership.replication) {
    if (const auto status = node.membership.replication->replication())
      add(replication_problems(*status));
  }
  return problems;
}

std::vector<NodeFacts::Bridge> gather_bridges(const NodeStatus& node) {
  std::vector<NodeFacts::Bridge> bridges;
  for (const BridgeFacts& each : node.bridges.facts()) {
    bridges.push_back({each.name, each.address, each.local_client_id, each.connected, each.state,
                       each.counters.sent, each.counters.received, each.counters.dropped,
                       each.counters.repeated});
  }
  for (const auto& each : node.store.former_bridges) {
    NodeFacts::Bridge& bridge = bridges.emplace_back();
    bridge.name = each.name;
    bridge.client_id = each.client_id;
    bridge.state = "removed";
    bridge.removed = true;
  }
  return bridges;
}

}  // namespace

std::string node_id_text(std::uint64_t node) {
  std::array<char, 17> text{};
  std::snprintf(text.data(), text.size(), "%016llx", static_cast<unsigned long long>(node));
  return text.data();
}

NodeFacts NodeStatus::gather() const {
  NodeFacts facts;
  facts.id = node_id_text(store.node.node);
  facts.version = NARU_VERSION;
  facts.uptime_s = static_cast<std::uint64_t>(clock.uptime().count() / 1'000'000);
  facts.store_time = clock.store_now();
  facts.sinks = sinks.facts();
  facts.sources = sources.facts();
  facts.bridges = gather_bridges(*this);
  for (const OpenListener& each : listeners)
    facts.listeners.push_back({each.address, each.port, each.is_api});
  for (const StreamConfig& each : rules.streams()) {
    facts.streams.push_back({each.name, static_cast<std::uint64_t>(each.retention.count() / 1000),
                             each.retention_bytes});
  }
  facts.rule_switches = rules.switches();
  const storage::Committer::Stats stats = threads.committer->stats();
  facts.commits = {stats.commits, stats.units,        stats.bytes,
                   stats.failed,  stats.commit_times, stats.waits};
  if (stats.oldest_wait > commit_overdue + config.commit_interval) {
    const auto waited = std::chrono::duration_cast<Seconds>(stats.oldest_wait);
    facts.commits.stall = "a commit has waited for the disk for " + std::to_string(waited.count()) +
                          " s; publishes that need storage are not acknowledged";
  }
  facts.problems = gather_problems(*this, facts);
  const std::size_t all_filters = routes.size();
  facts.subscriptions = all_filters - std::min(all_filters, rules.filters());
  facts.disk_percent = static_cast<unsigned>(resources.disk().percent());
  facts.room = resources.disk().room();
  facts.memory_used = resources.memory().used();
  facts.memory_limit = resources.memory().limit();
  facts.memory_is_high = resources.memory().is_high();
  facts.command_prefix = config.command_prefix;
  return facts;
}

StoreFacts NodeStatus::gather_store() const {
  StoreFacts facts;
  facts.directory = config.persistence_location;
  // The format can have risen since the start.
  const auto row = storage::next_incarnation(*store.kv, 0);
  facts.format = row ? row->format : store.node.format;
  facts.incarnation = store.node.incarnation;
  for (auto& each : store.kv->family_stats()) {
    facts.families.push_back({std::move(each.name), each.rows, each.bytes});
  }
  const storage::RocksKv::Stats stats = store.kv->stats();
  facts.log_bytes = stats.wal_bytes;
  facts.buffer_bytes = stats.write_buffer_bytes;
  facts.free_bytes = stats.free_bytes;
  facts.write_rate_max = stats.write_rate_max;
  facts.writes_stopped = stats.writes_stopped;
  const storage::KvStore& rows = *store.kv;
  const auto journal = rows.scan(storage::Family::journal, {}, {});
  if (journal->valid()) facts.journal_first = storage::journal_number(journal->key());
  facts.journal_next = threads.committer->stats().next_journal_number;
  return facts;
}

}  // namespace naru::broker
