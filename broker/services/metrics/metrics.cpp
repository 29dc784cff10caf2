#include "broker/services/metrics/metrics.hpp"

#include <array>

#include "broker/services/metrics/counters.hpp"

namespace naru::broker {

namespace {

using N = NodeStats;
using S = StreamTotals;
constexpr auto counter = MetricKind::counter;
constexpr auto gauge = MetricKind::gauge;
constexpr auto histogram = MetricKind::histogram;

constexpr std::string_view room_help =
    "1 while there is enough disk space for this class of writes, 0 while they are rejected.";

// clang-format off
constexpr auto node_rows = std::to_array<MetricRow<NodeStats>>({
  {&N::uptime,             "naru_uptime_seconds",          gauge,   "Seconds since the process started."},
  {&N::problems,           "naru_problems",                gauge,   "Number of problems that `naru status` reports."},
  {&N::shards,             "naru_shards",                  gauge,   "Threads that serve connections."},
  {&N::shards_paused,      "naru_shards_paused",           gauge,   "Shards on which disk backpressure has paused publishers of persisted messages."},
  {&N::connections,        "naru_connections",             gauge,   "Open network connections, including those that have not sent CONNECT."},
  {&N::sessions,           "naru_sessions",                gauge,   "Persistent sessions."},
  {&N::sessions_connected, "naru_sessions_connected",      gauge,   "Persistent sessions whose client is connected."},
  {&N::subscriptions,      "naru_subscriptions",           gauge,   "Subscriptions of all sessions and connections."},
  {&N::retained,           "naru_retained_messages",       gauge,   "Topics with a retained message."},
  {&N::queued,             "naru_queue_messages",          gauge,   "Unacknowledged messages in session queues."},
  {&N::queued_bytes,       "naru_queue_bytes",             gauge,   "Size of the messages in session queues."},
  {&N::queue_longest,      "naru_queue_longest_messages",  gauge,   "Messages in the longest queue."},
  {&N::in_flight,          "naru_in_flight_messages",      gauge,   "Messages sent to clients with persistent sessions and not yet acknowledged."},
  {&N::spooled,            "naru_spool_messages",          gauge,   "Publishes spooled on this node's disk for other nodes."},
  {&N::delayed,            "naru_delayed_messages",        gauge,   "Delayed publishes that are not yet due."},
  {&N::uncommitted,        "naru_uncommitted_bytes",       gauge,   "Memory held by writes that are not yet committed or acknowledged."},
  {&N::commits,            "naru_commits_total",           counter, "Batches written and synced."},
  {&N::units,              "naru_commit_units_total",      counter, "Commit units in those batches; a unit is a set of writes that is acknowledged together."},
  {&N::commit_bytes,       "naru_commit_bytes_total",      counter, "Bytes in committed batches."},
  {&N::failed_units,       "naru_commit_failed_units_total", counter, "Commit units that failed because the disk was full."},
  {&N::memory_used,        "naru_memory_bytes",            gauge,   "Memory used by the process, excluding file-backed pages."},
  {&N::memory_limit,       "naru_memory_limit_bytes",      gauge,   "Effective memory_limit, above which new work is rejected."},
  {&N::memory_high,        "naru_memory_high",             gauge,   "1 while memory_limit causes new work to be rejected."},
  {&N::disk_percent,       "naru_disk_used_percent",       gauge,   "Used space on the file system of the data directory."},
  {&N::disk_free,          "naru_disk_free_bytes",         gauge,   "Free space on the file system of the data directory."},
  {&N::room_streams,       "naru_disk_room",               gauge,   room_help, {"work", "streams"}},
  {&N::room_sessions,      "naru_disk_room",               gauge,   room_help, {"work", "sessions"}},
  {&N::room_commands,      "naru_disk_room",               gauge,   room_help, {"work", "commands"}},
  {&N::ended_for_space,    "naru_disk_ended_sessions_total", counter, "Absent sessions that were ended because this node's disk was short of space."},
  {&N::store_files,        "naru_store_bytes",             gauge,   "Size of the store's tables."},
  {&N::store_log,          "naru_store_log_bytes",         gauge,   "Size of the write-ahead log that a restart would replay."},
  {&N::store_buffers,      "naru_store_buffer_bytes",      gauge,   "Bytes in the write-ahead log and in memory that are not yet flushed to a table."},
  {&N::writes_stopped,     "naru_store_writes_stopped",    gauge,   "1 while a write stall in the store blocks commits."},
  {&N::backup_overdue,     "naru_backup_overdue",          gauge,   "1 while a scheduled backup has failed or is overdue. With the section backup, only the node that takes the backups reports it."},
  {&N::decisions_waited,   "naru_backup_decisions_lag_seconds", gauge, "Age of the oldest decision that has not reached the destination of backups."},
});

constexpr auto stream_rows = std::to_array<MetricRow<StreamTotals>>({
  {&S::records, "naru_stream_records", gauge, "Records in the stream."},
  {&S::bytes,   "naru_stream_bytes",   gauge, "Size of the records in the stream."},
  {&S::keys,    "naru_stream_keys",    gauge, "Distinct keys in the stream."},
});

using R = RuleCounts;
constexpr auto rule_rows = std::to_array<MetricRow<RuleCounts>>({
  {&R::matched,      "naru_rule_matched_total",      counter, "Messages whose topic matched the rule."},
  {&R::taken,        "naru_rule_taken_total",        counter, "Matched messages that the rule appended to its stream."},
  {&R::dead_letters, "naru_rule_dead_letters_total", counter, "Matched messages that became dead letters."},
  {&R::passed_over, "naru_rule_passed_over_total", counter, "Matched messages that were skipped because the rule was disabled."},
  {&R::skipped, "naru_rule_skipped_total", counter, "Messages that a state rule skipped because they were not a JSON object."},
  {&R::lookup_misses, "naru_rule_lookup_misses_total", counter, "Messages for which a lookup found no row."},
  {&R::odd_fields, "naru_rule_odd_fields_total", counter, "Messages that lost a field or a sample because an expression failed on it."},
  {&R::unknown_fields, "naru_rule_unknown_fields_total", counter, "Protobuf messages with fields that the rule's schema lacks."},
});

using B = BridgeStats;
constexpr auto bridge_rows = std::to_array<MetricRow<BridgeStats>>({
  {&B::connected, "naru_bridge_connected",      gauge,   "1 while the bridge is connected, otherwise 0."},
  {&B::sent,      "naru_bridge_sent_total",     counter, "Publishes sent to the remote broker, including retransmissions."},
  {&B::received,  "naru_bridge_received_total", counter, "Publishes received from the remote broker, including retransmissions."},
  {&B::dropped,   "naru_bridge_dropped_total",  counter, "Messages the bridge dropped: too large, rejected, or matching no topic line."},
  {&B::repeated,  "naru_bridge_repeated_total", counter, "Messages not forwarded again, to prevent a loop."},
});

constexpr auto disk_forecast_rows = std::to_array<MetricRow<DiskForecastStats>>({
  {&DiskForecastStats::full_in_s, "naru_disk_full_in_seconds", gauge, "Estimated time until the disk has no space for streams. Present only while the disk fills steadily."},
});

constexpr auto certificate_rows = std::to_array<MetricRow<CertificateStats>>({
  {&CertificateStats::expiry_s, "naru_certificate_expiry_timestamp_seconds", gauge, "Unix time of the first expiry among the certificates or CRLs that a listener or a bridge has loaded from the file of this option."},
});

using K = SinkStats;
constexpr auto sink_rows = std::to_array<MetricRow<SinkStats>>({
  {&K::stalled,      "naru_sink_stalled",            gauge,   "1 while the sink cannot deliver its pending records."},
  {&K::paused,       "naru_sink_paused",             gauge,   "1 while an operator has paused the sink."},
  {&K::lag,          "naru_sink_lag_records",        gauge,   "Records not yet delivered to the sink's target."},
  {&K::lag_s,        "naru_sink_lag_seconds",        gauge,   "Age of the oldest undelivered record."},
  {&K::delivered,    "naru_sink_delivered_total",    counter, "Records accepted by the sink's target."},
  {&K::dead_letters, "naru_sink_dead_letters_total", counter, "Records rejected by the sink's target and stored as dead letters."},
  {&K::lost,         "naru_sink_lost_total",         counter, "Records whose retention expired before they were delivered."},
  {&K::targets,      "naru_sink_starts_total",       counter, "Times the sink started or restarted delivery; a restart can duplicate records in flight."},
});

using Q = SourceStats;
constexpr auto source_rows = std::to_array<MetricRow<SourceStats>>({
  {&Q::stalled,      "naru_source_stalled",            gauge,   "1 while the source cannot read or publish records."},
  {&Q::lag,          "naru_source_lag_records",        gauge,   "Records in the source's Kafka topic that are not yet published."},
  {&Q::published,    "naru_source_published_total",    counter, "Records turned into publishes or commands, including duplicates."},
  {&Q::dead_letters, "naru_source_dead_letters_total", counter, "Records that could not be turned into a publish or command."},
  {&Q::lost,         "naru_source_lost_total",         counter, "Records that Kafka deleted before the source had read them."},
});

struct TimeRow {
  TimeHistogram Scrape::*member;
  std::string_view name;
  std::string_view help;
};
constexpr auto time_rows = std::to_array<TimeRow>({
  {&Scrape::commit_times, "naru_commit_seconds",      "Time to write and sync a batch."},
  {&Scrape::commit_waits, "naru_commit_wait_seconds", "Time from the arrival of a batch's oldest unit until the batch was synced; the delay that storage adds to an acknowledgement."},
});
// clang-format on

constexpr std::string_view info_name = "naru_build_info";
constexpr std::string_view info_help = "Always 1; the label holds the running version.";

template <class Rows>
void list_rows(std::vector<MetricEntry>& list, const Rows& rows, std::string_view label = {}) {
  for (const auto& row : rows) {
    if (!list.empty() && list.back().name == row.name) continue;
    list.push_back({row.name, row.kind, row.help, {}});
    if (!label.empty()) list.back().labels.push_back(label);
    if (!row.label.name.empty()) list.back().labels.push_back(row.label.name);
  }
}

}  // namespace

std::vector<MetricEntry> metric_list() {
  std::vector<MetricEntry> list;
  list.push_back({info_name, gauge, info_help, {"version"}});
  list_rows(list, node_rows);
  list_rows(list, disk_forecast_rows);
  list_rows(list, member_rows());
  list_rows(list, replica_rows());
  list_rows(list, counter_rows());
  list_rows(list, command_rows());
  list_rows(list, stream_rows, "stream");
  list_rows(list, rule_rows, "rule");
  list_rows(list, bridge_rows, "bridge");
  list_rows(list, certificate_rows, "used_by");
  list.back().labels.emplace_back("option");
  list_rows(list, sink_rows, "sink");
  list_rows(list, source_rows, "source");
  for (const TimeRow& row : time_rows) list.push_back({row.name, histogram, row.help, {"le"}});
  return list;
}

Bytes metrics_text(const Scrape& scrape) {
  Bytes out;
  expose_head(out, info_name, gauge, info_help);
  expose_sample(out, info_name, {{"version", scrape.version}}, 1);
  expose(out, node_rows, scrape.node);
  if (scrape.disk_forecast) expose(out, disk_forecast_rows, *scrape.disk_forecast);
  expose(out, member_rows(), scrape.members);
  expose(out, replica_rows(), scrape.replicas);
  expose(out, counter_rows(), scrape.counters);
  expose(out, command_rows(), scrape.commands);
  expose(out, stream_rows, scrape.streams);
  if (!scrape.rules.empty()) expose(out, rule_rows, scrape.rules);
  if (!scrape.bridges.empty()) expose(out, bridge_rows, scrape.bridges);
  if (!scrape.certificates.empty()) expose(out, certificate_rows, scrape.certificates);
  if (!scrape.sinks.empty()) expose(out, sink_rows, scrape.sinks);
  if (!scrape.sources.empty()) expose(out, source_rows, scrape.sources);
  for (const TimeRow& row : time_rows) {
    expose_head(out, row.name, histogram, row.help);
    expose_histogram(out, row.name, scrape.*row.member);
  }
  return out;
}

Bytes metrics_reference() {
  Bytes page =
      "# Metrics\n\n"
      "`naru metrics` and `GET /v1/metrics` return these metrics in the Prometheus text format. "
      "[Monitoring](monitoring.md) has alert rules and a Grafana dashboard.\n\n"
      "No label contains a client id or a topic. Counters start at 0 when narud starts.\n\n"
      "## All metrics\n\n"
      "This page is generated by `narud --metrics-reference`.\n\n"
      "| metric | kind | labels | meaning |\n"
      "|---|---|---|---|\n";
  for (const MetricEntry& entry : metric_list()) {
    page.append("| `").append(entry.name).append("` | ").append(name(entry.kind)).append(" | ");
    for (std::size_t i = 0; i < entry.labels.size(); ++i) {
      page.append(i == 0 ? "`" : ", `").append(entry.labels[i]).append("`");
    }
    page.append(" | ").append(entry.help).append(" |\n");
  }
  return page;
}

}  // namespace naru::broker
