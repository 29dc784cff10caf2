// cluster/lanes/replica_plan.hpp
//
// Decides which members should hold each Raft group, and which should lead each lane. The goals, in
// order: available members, different zones, equal numbers of replicas, equal numbers of leaders,
// and few changes.
//
// No IO; pure functions of a directory. The caller raises its number, unless stated otherwise.
#pragma once

#include <vector>

#include "cluster/lanes/directory.hpp"

namespace naru::cluster {

inline constexpr std::size_t lane_replicas = 3;
inline constexpr std::size_t cluster_log_voters_max = 5;

// Raises a directory to replicated_level. The lanes of a new cluster are empty everywhere, so all
// their replicas are founders. Otherwise each lane is founded by the node that has its rows.
void begin_replication(Directory& directory, bool is_new_cluster);

// Plans again after members or their roles have changed. A group grows only once there are three
// members, because two voters stop when either does. It shrinks only by removed members.
void plan_replicas(Directory& directory);

// Removes a member although the cluster log has no majority, and raises the directory's number
// above any that this log may still hold. Acknowledged messages that only it had are lost.
// `now` is in Unix milliseconds.
void abandon_member(Directory& directory, MemberNumber member, std::uint64_t now);
// Sets GroupPlan::lost_at, if the format version can store it.
void note_loss(Directory& directory, GroupId group, std::uint64_t now);

// Returns true if the member may be given the leadership of lanes.
bool may_lead(const Directory& directory, MemberNumber member);

// Makes the member the lanes' preferred leader. Where it has no replica, it takes that of the
// former leader. REQUIRES: may_lead().
void prefer_leader(Directory& directory, const std::vector<LaneId>& lanes, MemberNumber member);

}  // namespace naru::cluster
