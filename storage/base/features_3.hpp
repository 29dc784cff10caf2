// storage/base/features_3.hpp
//
// The features of format version 3, which is released. Add a feature only if every release of
// that version handles it.
#pragma once

#include "storage/base/feature.hpp"

namespace naru::feature {

inline constexpr Feature waiting_guards{3, "a guard that waits"};
inline constexpr Feature zone_and_tag_guards{3, "a guard with in_zone() or tag()"};
inline constexpr Feature alerts{3, "an alert, trip or zone"};
inline constexpr Feature history{3, "reading a device's history"};
inline constexpr Feature tags{3, "setting tags"};
inline constexpr Feature device_filters{3, "selecting devices by tag, zone or state"};
inline constexpr Feature erasure{3, "erasing a device"};
inline constexpr Feature command_tokens{3, "limiting a token to commands"};
inline constexpr Feature restored_holds{3, "holding the commands of a backup"};
inline constexpr Feature rule_options{3, "this rule"};
inline constexpr Feature defined_sinks{3, "defining a sink"};
inline constexpr Feature sink_rewind{3, "a rewind"};
inline constexpr Feature stream_read_end{3, "the parameter to"};
inline constexpr Feature cluster_backup{3, "a backup of the cluster"};
inline constexpr Feature retirement{3, "retiring a node"};
inline constexpr Feature lane_restart{3, "restarting lost lanes"};

// Only the memory of the lane's leader has them.
inline constexpr Feature unfit_values{3, "storing which values are unfit for guards"};
// A resent report can satisfy a guard.
inline constexpr Feature resent_reports{3, "marking a resent report"};
// Each report stores the whole state.
inline constexpr Feature logged_reports{3, "logging a report as a change"};
// A device without a fix leaves the map.
inline constexpr Feature last_fix{3, "keeping a device's last fix"};
// Only the reachable nodes get a pause.
inline constexpr Feature stored_sink_pause{3, "storing the pause of a sink"};
// Every reader of the stream gets a redriven record.
inline constexpr Feature redrive_to_sink{3, "a redrive to one sink"};
// A search by time probes the records.
inline constexpr Feature stream_time_runs{3, "storing the times of a stream"};
// Replicas neither pack streams nor compress their logs.
inline constexpr Feature packed_logs{3, "packing streams and compressing logs"};
// Each lane has its own copy of a payload.
inline constexpr Feature shared_payloads{3, "sharing a payload between lanes"};
// The append of each rule carries its own copy of the message.
inline constexpr Feature joined_appends{3, "joining the appends of a message"};
// Tokens and definitions share the capacity of users' records.
inline constexpr Feature large_record_set{3, "a larger record set"};
// Publishes pause while a returning node sends its subscriptions.
inline constexpr Feature lane_route_tables{3, "describing a table of routes"};
// A shared subscription loses a QoS 0 message that a member declines.
inline constexpr Feature group_handback{3, "passing a message on in a shared subscription"};
// A clean stop of a lane's leader counts as a crash.
inline constexpr Feature clean_stop_marks{3, "marking a clean stop"};
// A new node replaces a member by its address.
inline constexpr Feature node_names{3, "naming a node"};
// Each node goes by its own clock.
inline constexpr Feature cluster_time{3, "the time of a cluster"};
// Lanes stay on a node with a cut link or a full disk.
inline constexpr Feature peer_reports{3, "reporting links and disks to peers"};
// A hub that resumes gets only its own lane's instructions. 0.2.0 would store a request as a dead
// letter.
inline constexpr Feature replay_requests{3, "asking other lanes for their instructions"};

}  // namespace naru::feature
