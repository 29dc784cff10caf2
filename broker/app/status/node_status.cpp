#include "broker/app/status/node_status.hpp"
#include "broker/app/access/denied_users.hpp"

#include <utility>

#include "broker/app/membership/damage_repair.hpp"
#include "broker/app/reload/reloader.hpp"
#include "broker/app/store/node_id_text.hpp"
#include "broker/app/watch/certificate_status.hpp"
#include "broker/calls/member_names.hpp"
#include "broker/calls/node_health.hpp"
#include "broker/calls/replication_facts.hpp"
#include "broker/net/socket/descriptor_reserve.hpp"
#include "broker/services/backup/backup_health.hpp"
#include "broker/services/firmware/copy_health.hpp"
#include "broker/services/services.hpp"
#include "storage/tables/journal.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {

namespace {

constexpr Seconds commit_overdue{5};

std::string stall_problem(const NodeStatus& node) {
  const Duration waited = node.threads.committer->stats().oldest_wait;
  if (waited <= commit_overdue + node.config.commit_interval) return {};
  return "a commit has waited for the disk for " +
         std::to_string(std::chrono::duration_cast<Seconds>(waited).count()) +
         " s; publishes that need storage are not acknowledged";
}

std::string clock_problem(const NodeClock& clock) {
  const std::int64_t offset = clock.own_offset();
  if (std::abs(offset) <= clock_offset_max) return {};
  return "the system clock is " + std::to_string((std::abs(offset) + 500) / 1'000) +
         (offset > 0 ? " s ahead of" : " s behind") +
         " the cluster's time, which this node uses instead; synchronize the clock";
}

std::vector<std::string> definition_problems(const NodeStatus& node) {
  constexpr std::size_t shown_max = 10;
  const storage::Definitions all = node.reloader.definition_problems();
  std::vector<std::string> problems;
  for (std::size_t i = 0; i < std::min(all.size(), shown_max); ++i)
    problems.push_back(all.entry_at(i).second);
  if (all.size() > shown_max) {
    problems.push_back(std::to_string(all.size() - shown_max) +
                       " more definitions have a problem; their lists show it");
  }
  return problems;
}

std::string disk_problem(const NodeStatus& node) {
  if (node.resources.disk().room().streams) return {};
  const auto status = node.membership.status();
  const std::vector<MemberFacts> members = node.membership.members();
  const auto self = std::ranges::find(members, std::string_view{"self"}, &MemberFacts::state);
  bool is_covered = status && self != members.end() && status->groups.size() >= cluster::lane_count;
  for (std::size_t lane = 0; is_covered && lane < cluster::lane_count; ++lane)
    is_covered = status->groups[lane].leader != 0 && status->groups[lane].leader != self->number;
  return node.resources.outlook().problem(is_covered);
}

std::vector<std::string> gather_own_problems(const NodeStatus& node,
                                             const CertificateStatus& certificates) {
  std::vector<std::string> problems = node.store.problems;
  const auto add = [&](std::vector<std::string> more) {
    for (std::string& each : more) {
      if (!each.empty()) problems.push_back(std::move(each));
    }
  };
  add({stall_problem(node), clock_problem(node.clock),
       hold_problem(node.store.clock_keeper.held_commands(), node.clock.is_doubted())});
  add({damage_problem(node.config, node.store, node.membership), node.store.log_guard.problem()});
  add(definition_problems(node));
  add(node.rule_watch.problems());
  add(node.firmware.problems);
  add({node.services.backup_health().problem});
  if (node.store.erasures.is_scrub_overdue) {
    add(
        {"erased data is still in this node's files, because its scrub fails or is overdue; see "
         "store_not_scrubbed in the log"});
  }
  add({disk_problem(node)});
  if (!node.resources.disk().room().sessions && node.membership.has_other_replicas()) {
    add(
        {"a replica without space cannot catch up; delete stream records, enlarge its disk, or "
         "start it with an empty data directory while all other nodes are healthy"});
  }
  add(node.resources.memory().problems());
  add({DescriptorReserve::of_process().problem()});
  if (!node.membership.has_other_replicas()) add(describe_set_aside(node.store, false));
  add(certificates.problems);
  return problems;
}

bool awaits_member_names(const NodeStatus& node) {
  return !node.config.cluster.node_name.empty() && node.store.node.incarnation == 1 &&
         are_names_pending(node.membership.members(), node.clock.uptime());
}

void add_pending_changes(const NodeStatus& node, std::vector<std::string>& problems) {
  if (node.membership.replication && awaits_member_names(node)) {
    problems.emplace_back(
        "the names of the members are not recorded yet; this takes a few seconds");
  }
  if (problems.empty() && node.membership.format->facts().can_rise()) {
    problems.emplace_back(
        "the members have not agreed on a format version yet; this takes a few seconds");
  }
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

std::vector<std::string> NodeStatus::own_warnings(const NodeFacts& facts) const {
  std::vector<std::string> warnings = describe_repaired(config);
  if (membership.cluster && !membership.replication && config.cluster.founds_replicated())
    warnings.push_back(std::string{unreplicated_notice} + ", or set cluster_replicas 1");
  if (membership.has_other_replicas())
    std::ranges::move(describe_set_aside(store, true), std::back_inserter(warnings));
  if (const std::string text = store.log_guard.warning(); !text.empty()) warnings.push_back(text);
  if (const std::string text = resources.outlook().warning(); !text.empty())
    warnings.push_back(text);
  std::ranges::move(resources.relief().warnings(), std::back_inserter(warnings));
  if (store.missing_messages != 0)
    warnings.push_back(std::to_string(store.missing_messages) +
                       " queued messages are missing from the store");
  const auto add_loss = [&](const std::string& subject, std::uint64_t lost, const char* cause) {
    if (lost != 0)
      warnings.push_back(subject + " has lost " + std::to_string(lost) +
                         " records since the node started: " + cause);
  };
  for (const SinkFacts& each : facts.sinks) {
    if (each.state == SinkCore::State::paused)
      warnings.push_back("sink " + each.name + " is paused; resume it with `naru sinks resume " +
                         each.name + "`");
    if (!each.damage.empty()) warnings.push_back("sink " + each.name + ": " + each.damage);
    add_loss("sink " + each.name, each.counters.lost, "they were deleted before delivery");
  }
  for (const SourceFacts& each : facts.sources) {
    if (!each.truncation.empty())
      warnings.push_back("source " + each.name + ": " + each.truncation);
    add_loss("source " + each.name, each.counters.lost, "Kafka deleted them before they were read");
  }
  for (const BridgeFacts& each : bridges.facts()) {
    if (each.fault != BridgeFault::none)
      warnings.push_back("bridge " + each.name + " cannot connect: " + each.state);
    if (each.counters.dropped != 0)
      warnings.push_back("bridge " + each.name + " could not pass on " +
                         std::to_string(each.counters.dropped) +
                         " messages since the node started; see the log and the dead letters");
  }
  if (const std::uint64_t errors = store.damage.count()) {
    warnings.push_back(
        "read errors of the store since the node started: " + std::to_string(errors) +
        "; see store_unreadable in the log, and check the disk");
  }
  std::ranges::copy(facts.certificate_warnings, std::back_inserter(warnings));
  std::ranges::move(reloader.certificate_warnings(), std::back_inserter(warnings));
  std::ranges::copy(flapping_watch.warnings(), std::back_inserter(warnings));
  std::ranges::copy(firmware.warnings, std::back_inserter(warnings));
  std::ranges::copy(services.backup_health().warnings, std::back_inserter(warnings));
  if (const std::string text = denied_users.warning(clock.now()); !text.empty())
    warnings.push_back(text);
  if (const std::string text = backup_watch.warning(clock.wall()); !text.empty())
    warnings.push_back(text);
  return warnings;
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
    facts.listeners.push_back({each.address, each.port, each.http_protocol});
  for (const StreamConfig& each : rules.streams()) {
    facts.streams.push_back({each.name, static_cast<std::uint64_t>(each.retention.count() / 1000),
                             each.retention_bytes, each.wait_for_sinks, each.follow_disk});
  }
  const CertificateStatus certificates =
      certificate_status(config, listeners, bridges, clock.wall());
  facts.expiries = certificates.expiries;
  facts.certificate_warnings = certificates.warnings;
  facts.is_backup_overdue =
      services.backup_health().is_overdue || !backup_watch.warning(clock.wall()).empty();
  facts.rule_switches = rules.switches();
  const storage::Committer::Stats stats = threads.committer->stats();
  facts.commits = {stats.commits, stats.units,        stats.bytes,
                   stats.failed,  stats.commit_times, stats.waits};
  facts.commits.stall = stall_problem(*this);
  facts.own_problems = gather_own_problems(*this, certificates);
  judge_health(facts, clock.wall(), membership.members(), membership.status());
  add_pending_changes(*this, facts.problems);
  const std::size_t all_filters = routes.size();
  facts.subscriptions = all_filters - std::min(all_filters, rules.filters());
  facts.disk_percent = static_cast<unsigned>(resources.disk().percent());
  facts.room = resources.disk().room();
  facts.sessions_ended_for_space = resources.relief().ended_sessions();
  facts.memory_used = resources.memory().used();
  facts.memory_limit = resources.memory().limit();
  facts.memory_is_high = resources.memory().is_high();
  facts.usage = resources.usage();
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
  facts.full_in = resources.outlook().time_left();
  facts.write_rate_max = stats.write_rate_max;
  facts.writes_stopped = stats.writes_stopped;
  const storage::KvStore& rows = *store.kv;
  const auto journal = rows.scan(storage::Family::journal, {}, {});
  if (journal->valid()) facts.journal_first = storage::journal_number(journal->key());
  facts.journal_next = threads.committer->stats().next_journal_number;
  return facts;
}

}  // namespace naru::broker
