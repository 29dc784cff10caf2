// broker/calls/member_facts.hpp
//
// MemberFacts is what the node knows of one member of its cluster: how the others say it is, and
// whether a link to it is open.
//
// Sans-IO: values in, sentences and numbers out. Lives on any thread.
// Bounded by: the members of the cluster.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "broker/calls/node_usage.hpp"
#include "storage/base/metrics.hpp"

namespace naru::broker {

using SettingDigests = std::map<std::string, std::string>;  // See config/shared_settings.hpp.

// A system clock that differs from the cluster's time by more milliseconds than this is a problem.
inline constexpr std::int64_t clock_offset_max = 2'000;

struct MemberSettings {
  SettingDigests digests;                // Of this node only.
  std::vector<std::string> differences;  // Of another member, from this node.
  // Of this node only: it reaches a minority of the members, and cannot decrypt gossip.
  bool has_other_key = false;
};

struct MemberDetails {
  std::string name;
  std::string version;                          // Empty if it has not reported one.
  std::vector<std::string> problems, warnings;  // Of another member: those that only it can see.
  std::optional<std::int64_t> clock_offset;     // Of its system clock, in milliseconds.
  std::optional<NodeUsage> usage;  // As another member last reported it, while it is linked.
  // Of this node only:
  std::uint64_t wrong_routes = 0;  // Times that its routes for a peer were wrong.
  std::string other_cluster;       // The address of an expected member that is in another cluster.
  bool is_removed = false;         // It is about to stop.
  bool is_paused = false;  // Publishes wait for a handover, or for a member's subscriptions.
};

struct MemberFacts {
  std::uint16_t number = 0;  // 0: it belongs to none yet.
  std::string node;          // Its id.
  std::string address;
  std::string state;  // self, alive, suspect, dead, left or unknown.
  bool linked = false;
  std::vector<std::uint16_t> lanes;  // That it is home to.
  bool serving = false;
  bool disk_ok = true;
  // By this node, of itself: what was no datagram of the cluster, and who came without its key.
  std::uint64_t refused_datagrams = 0, refused_links = 0;

  bool unheard = false;                 // It is dead, and no node knows what its sessions want.
  std::uint16_t feature_level = 0;      // Of the cluster; in the facts of this node alone.
  std::uint16_t feature_level_max = 0;  // Of its release; 0: it has not told.
  MemberSettings settings{};
  MemberDetails details{};

  bool is_reachable() const { return linked || state == "self"; }
  // Without replication, the leader of lane 0 writes the directory.
  bool writes_directory() const { return !lanes.empty() && lanes.front() == 0; }
};

// Returns "node 4 (node-2, 10.0.0.2:7883)", as every message names a member. The number alone does
// not identify a machine, since a replaced node gets a new one.
std::string member_label(const MemberFacts& member);
// Returns only "node 4" if there is no such member.
std::string member_label(const std::vector<MemberFacts>& members, std::uint16_t number);
// Returns the argument for a suggested command: the member's name if that selects it and needs no
// quotes in a shell, and otherwise its number.
std::string member_argument(const std::vector<MemberFacts>& members, std::uint16_t number);

// Returns entries such as "rule doors (only on this node)", in the order of their names.
std::vector<std::string> setting_differences(const SettingDigests& own,
                                             const SettingDigests& theirs);
std::string differences_text(const std::vector<std::string>& differences);

// Returns true if this node reaches fewer than half of the members that have not left.
bool is_in_minority(const std::vector<MemberFacts>& members);

// Returns a sentence if this node's cluster key is not the others'; otherwise an empty string.
std::string key_problem(const std::vector<MemberFacts>& members);

// Explains that the node at this address is in a second cluster, and the way out.
std::string other_cluster_problem(const std::string& address);
inline constexpr std::string_view unreplicated_notice =
    "this cluster is unreplicated: each lane has one copy, which is lost with its node's disk. "
    "With three members, run naru cluster upgrade";
// One sentence for each member that this node cannot work with, and what waits for it.
// With `is_starting`, this node has had no time to reach the members, so none is called missing.
std::vector<std::string> member_problems(const std::vector<MemberFacts>& members,
                                         bool is_starting = false);

struct MemberTally {  // By state; this node is alive.
  std::uint64_t alive = 0, suspect = 0, dead = 0, left = 0, unknown = 0;
  std::uint64_t refused_datagrams = 0, refused_links = 0, wrong_routes = 0;
  std::uint64_t differing_settings = 0;
  std::uint64_t clock_offset = 0, clock_offset_s = 0;
};
std::span<const MetricRow<MemberTally>> member_rows();
MemberTally tally_members(const std::vector<MemberFacts>& members);

}  // namespace naru::broker
