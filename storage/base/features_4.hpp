// storage/base/features_4.hpp
//
// The features of format version 4, which is released. This file never changes.
#pragma once

#include "storage/base/feature.hpp"

namespace naru::feature {

inline constexpr Feature guard_duration{4, "a guard with for_s"};
inline constexpr Feature token_time_range{4, "limiting a token to a range of time"};
inline constexpr Feature gateways{4, "a gateway or a request for open commands"};
inline constexpr Feature element_keys{4, "a rule with each_key or transient"};
inline constexpr Feature packed_zones{4, "a zone above 900 KiB"};
inline constexpr Feature alert_inbox{4, "sorting or filtering open alerts"};
inline constexpr Feature device_search{
    4, "finding devices by a part of a tag, or filtering positions"};
inline constexpr Feature definition_versions{4, "if_version for a definition"};
inline constexpr Feature time_zone_names{4, "the name of a time zone in an expression"};
inline constexpr Feature zone_feeds{4, "a zone from GBFS or MDS"};
inline constexpr Feature zone_slivers{4, "a zone with a sliver"};

// A report carries only whether it was resent.
inline constexpr Feature report_evidence{4, "sending the evidence of a report"};
// A report of a connection that was taken over can be stored late.
inline constexpr Feature publisher_epochs{4, "ordering the connections of a publisher"};
// A command does not name its sender, and outlives the sender's token.
inline constexpr Feature command_senders{4, "selecting commands by sender"};
// An erasure finds a derived value only by the time at which it was stored.
inline constexpr Feature measurement_times{4, "storing when a derived value was measured"};
// Each change stores all definitions again.
inline constexpr Feature definition_rows{4, "storing each definition in a row"};
// Retention reads the older records of a lane that was loaded.
inline constexpr Feature stream_facts{4, "storing the dates and sizes of a stream"};
// Replicas pack with LZ4, and a single node writes a row for each record.
inline constexpr Feature zstd_packs{4, "packing streams and state changes with zstd"};
// A replicated lane can use its offsets again after a forced removal.
inline constexpr Feature loss_times{4, "storing when a lane has lost entries"};
// A stored position counts as a fix, unless its own report calls it invalid.
inline constexpr Feature fix_doubts{4, "storing that a position is no fix"};
// Late samples give no events. A trip starts at its first fix, and its silence counts from the
// device's newest value.
inline constexpr Feature watch_details{4, "this option of an alert or trip"};
// An idle Raft group sends heartbeats.
inline constexpr Feature resting_groups{4, "reporting idle Raft groups"};
// Each Append carries its own entries, and each replica compresses them.
inline constexpr Feature entry_batches{4, "replicating the entries of many lanes as one batch"};
// A stream record and a report of one message are two hops and two units.
inline constexpr Feature joined_reports{4, "joining a report to its stream record"};
// One mark in S3 or PostgreSQL covers offsets from before and after a restore.
inline constexpr Feature run_marks{4, "a sink's mark for each run of offsets"};
// A redrive sends a sink all parts of a split record.
inline constexpr Feature redriven_parts{4, "a redrive of some parts of a record"};
// A damaged replica is erased before the leader has read its own copy.
inline constexpr Feature damage_reports{4, "reporting damaged replicas to peers"};
// A store without a recorded behaviour has 0.3.
inline constexpr Feature implies_behaviour_0_4{4, "behaviour 0.4 without a record"};

}  // namespace naru::feature
