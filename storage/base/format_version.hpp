// storage/base/format_version.hpp
//
// The format version says which records and peer messages a node may write. A cluster has one, in
// its directory, and a single node has its own, in its store. It never falls.
//
// Code never compares a version with a number. It names a Feature, and asks supports() or
// require_feature(). To add a feature, give it an enumerator and a row in `feature_table`.
//
// Constants. Any thread.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "storage/base/result.hpp"

namespace naru {

using FormatVersion = std::uint8_t;

// Of every store and directory that does not state a version.
inline constexpr FormatVersion base_format_version = 2;

// Something that a node of an earlier release would ignore, refuse or misread. A comment says what
// happens below the feature's version. A feature without a comment is refused there.
enum class Feature : std::uint8_t {
  waiting_guards,
  zone_and_tag_guards,
  unfit_values,    // Only the memory of the lane's leader has them.
  resent_reports,  // A resent report can satisfy a guard.
  logged_reports,  // Each report stores the whole state.
  last_fix,        // A device without a fix leaves the map.
  alerts,
  history,
  tags,
  device_filters,
  erasure,
  command_tokens,
  restored_holds,
  rule_options,
  defined_sinks,
  sink_rewind,
  stored_sink_pause,  // Only the reachable nodes get a pause.
  redrive_to_sink,    // Every reader of the stream gets a redriven record.
  stream_read_end,
  stream_time_runs,   // A search by time probes the records.
  packed_logs,        // Replicas neither pack streams nor compress their logs.
  shared_payloads,    // Each lane has its own copy of a payload.
  joined_appends,     // The append of each rule carries its own copy of the message.
  large_record_set,   // Tokens and definitions share the capacity of users' records.
  lane_route_tables,  // Publishes pause while a returning node sends its subscriptions.
  group_handback,     // A shared subscription loses a QoS 0 message that a member declines.
  clean_stop_marks,   // A clean stop of a lane's leader counts as a crash.
  node_names,         // A new node replaces a member by its address.
  cluster_time,       // Each node goes by its own clock.
  peer_reports,       // Lanes stay on a node with a cut link or a full disk.
  cluster_backup,
  retirement,
  lane_restart,

  report_evidence,  // A report carries only whether it was resent.
  guard_duration,
  publisher_epochs,  // A report of a connection that was taken over can be stored late.
  command_senders,   // A command does not name its sender, and outlives the sender's token.
  token_time_range,
  measurement_times,  // An erasure finds a derived value only by the time at which it was stored.
  definition_rows,    // Each change stores all definitions again.
  stream_facts,       // Retention reads the older records of a lane that was loaded.
  zstd_packs,         // Replicas pack with LZ4, and a single node writes a row for each record.
  gateways,
  loss_times,  // A replicated lane can use its offsets again after a forced removal.
  fix_doubts,  // A stored position counts as a fix, unless its own report calls it invalid.
  // Late samples give no events. A trip starts at its first fix, and its silence counts from the
  // device's newest value.
  watch_details,
  element_keys,
  packed_zones,
  alert_inbox,
  device_search,
  resting_groups,  // An idle Raft group sends heartbeats.
  entry_batches,   // Each Append carries its own entries, and each replica compresses them.
  joined_reports,  // A stream record and a report of one message are two hops and two units.
  run_marks,       // One mark in S3 or PostgreSQL covers offsets from before and after a restore.
  redriven_parts,  // A redrive sends a sink all parts of a split record.
  damage_reports,  // A damaged replica is erased before the leader has read its own copy.
  definition_versions,
  time_zone_names,
  zone_feeds,
  zone_slivers,
  implies_behaviour_0_4,  // A store without a recorded behaviour has 0.3.

  implies_behaviour_0_5,  // A store without a recorded behaviour has an earlier one.
};

struct FeatureRow {
  Feature feature;
  FormatVersion version;
  std::string_view subject;  // A refusal starts with it.
};

// In the order of Feature. The version of a released row never changes.
inline constexpr auto feature_table = std::to_array<FeatureRow>({
    {Feature::waiting_guards, 3, "a guard that waits"},
    {Feature::zone_and_tag_guards, 3, "a guard with in_zone() or tag()"},
    {Feature::unfit_values, 3, "storing which values are unfit for guards"},
    {Feature::resent_reports, 3, "marking a resent report"},
    {Feature::logged_reports, 3, "logging a report as a change"},
    {Feature::last_fix, 3, "keeping a device's last fix"},
    {Feature::alerts, 3, "an alert, trip or zone"},
    {Feature::history, 3, "reading a device's history"},
    {Feature::tags, 3, "setting tags"},
    {Feature::device_filters, 3, "selecting devices by tag, zone or state"},
    {Feature::erasure, 3, "erasing a device"},
    {Feature::command_tokens, 3, "limiting a token to commands"},
    {Feature::restored_holds, 3, "holding the commands of a backup"},
    {Feature::rule_options, 3, "this rule"},
    {Feature::defined_sinks, 3, "defining a sink"},
    {Feature::sink_rewind, 3, "a rewind"},
    {Feature::stored_sink_pause, 3, "storing the pause of a sink"},
    {Feature::redrive_to_sink, 3, "a redrive to one sink"},
    {Feature::stream_read_end, 3, "the parameter to"},
    {Feature::stream_time_runs, 3, "storing the times of a stream"},
    {Feature::packed_logs, 3, "packing streams and compressing logs"},
    {Feature::shared_payloads, 3, "sharing a payload between lanes"},
    {Feature::joined_appends, 3, "joining the appends of a message"},
    {Feature::large_record_set, 3, "a larger record set"},
    {Feature::lane_route_tables, 3, "describing a table of routes"},
    {Feature::group_handback, 3, "passing a message on in a shared subscription"},
    {Feature::clean_stop_marks, 3, "marking a clean stop"},
    {Feature::node_names, 3, "naming a node"},
    {Feature::cluster_time, 3, "the time of a cluster"},
    {Feature::peer_reports, 3, "reporting links and disks to peers"},
    {Feature::cluster_backup, 3, "a backup of the cluster"},
    {Feature::retirement, 3, "retiring a node"},
    {Feature::lane_restart, 3, "restarting lost lanes"},

    {Feature::report_evidence, 4, "sending the evidence of a report"},
    {Feature::guard_duration, 4, "a guard with for_s"},
    {Feature::publisher_epochs, 4, "ordering the connections of a publisher"},
    {Feature::command_senders, 4, "selecting commands by sender"},
    {Feature::token_time_range, 4, "limiting a token to a range of time"},
    {Feature::measurement_times, 4, "storing when a derived value was measured"},
    {Feature::definition_rows, 4, "storing each definition in a row"},
    {Feature::stream_facts, 4, "storing the dates and sizes of a stream"},
    {Feature::zstd_packs, 4, "packing streams and state changes with zstd"},
    {Feature::gateways, 4, "a gateway or a request for open commands"},
    {Feature::loss_times, 4, "storing when a lane has lost entries"},
    {Feature::fix_doubts, 4, "storing that a position is no fix"},
    {Feature::watch_details, 4, "this option of an alert or trip"},
    {Feature::element_keys, 4, "a rule with each_key or transient"},
    {Feature::packed_zones, 4, "a zone above 900 KiB"},
    {Feature::alert_inbox, 4, "sorting or filtering open alerts"},
    {Feature::device_search, 4, "finding devices by a part of a tag, or filtering positions"},
    {Feature::resting_groups, 4, "reporting idle Raft groups"},
    {Feature::entry_batches, 4, "replicating the entries of many lanes as one batch"},
    {Feature::joined_reports, 4, "joining a report to its stream record"},
    {Feature::run_marks, 4, "a sink's mark for each run of offsets"},
    {Feature::redriven_parts, 4, "a redrive of some parts of a record"},
    {Feature::damage_reports, 4, "reporting damaged replicas to peers"},
    {Feature::definition_versions, 4, "if_version for a definition"},
    {Feature::time_zone_names, 4, "the name of a time zone in an expression"},
    {Feature::zone_feeds, 4, "a zone from GBFS or MDS"},
    {Feature::zone_slivers, 4, "a zone with a sliver"},
    {Feature::implies_behaviour_0_4, 4, "behaviour 0.4 without a record"},

    {Feature::implies_behaviour_0_5, 5, "behaviour 0.5 without a record"},
});

static_assert(
    [] {
      std::size_t index = 0;
      return std::ranges::all_of(feature_table, [&index](const FeatureRow& row) {
        return static_cast<std::size_t>(row.feature) == index++;
      });
    }(),
    "feature_table must have the order of Feature");

// The highest that this release can read.
inline constexpr FormatVersion format_version_max =
    std::ranges::max(feature_table, {}, &FeatureRow::version).version;

constexpr FormatVersion version_of(Feature feature) {
  return feature_table.at(static_cast<std::size_t>(feature)).version;
}

constexpr bool supports(FormatVersion version, Feature feature) {
  return version >= version_of(feature);
}

// Returns Errc::refused, with the remedy, if `version` lacks the feature. `subject` replaces the
// subject of the feature's row, where the caller can be more exact.
Result<void> require_feature(FormatVersion version, Feature feature, std::string_view subject = {});

}  // namespace naru
