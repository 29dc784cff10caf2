// cluster/lanes/directory.hpp
//
// Directory says which members a cluster has and which of them is home to each lane: where the
// lane's log is. It is written at one place only, the home of lane 0, and told to all others.
//
// Sans-IO; pure. Any thread; a value, owned by who holds it. Bounded: members_most members, who
// keep their number when they are removed, and lane_count lanes. Bytes from outside are refused.
//
// Nothing from the past wins:
//   a lane       changes its home by a move alone, and each move has a higher term than the one
//                before and than any that the log was written in. The starts of a home do not
//                count: one that comes back from a backup cannot outdo the move it has missed.
//   a directory  is newer by (term of lane 0, number). The first changes with the writer, the
//                second with each change. What takes back a move or a member is no successor,
//                whatever its version: its writer has forgotten something.
#pragma once

#include <cstdint>
#include <vector>

#include "cluster/lanes/lane_id.hpp"
#include "cluster/wire/gossip.hpp"
#include "storage/base/archive.hpp"
#include "storage/base/format_version.hpp"

namespace naru::cluster {

// Given once in a cluster and never again. 0: nobody, or a node on its own.
using MemberNumber = std::uint16_t;
inline constexpr std::size_t members_most = 500;
inline constexpr std::size_t cluster_name_bytes = 64;
// The feature level of a cluster says whether its lanes are replicated; it never falls.
// This is the highest that this release can read, which each node gossips with its health. A
// directory of a higher one is refused, so no node leads a lane whose records it would not know.
inline constexpr std::uint8_t feature_level_max = 2;
// From this level on, each lane is a Raft group, and so is the directory itself.
inline constexpr std::uint8_t replicated_level = 2;

// A Raft group: a lane's number, or cluster_log.
using GroupId = std::uint16_t;
inline constexpr GroupId cluster_log = lane_count;
inline constexpr GroupId group_count = lane_count + 1;
inline constexpr std::size_t zone_name_bytes = 64;
inline constexpr std::size_t node_name_bytes = 64;

struct NodeAt {
  NodeId node;
  Address address;
  auto operator<=>(const NodeAt&) const = default;
  template <class Archive>
  void fields(Archive& a) {
    a(node, address);
  }
};

struct DirectoryMember {
  MemberNumber number = 0;
  NodeAt at;  // The address it had when it last asked; gossip may know a later one.
  bool removed = false;
  Bytes name{};  // Empty if it has none. Directory::fields() stores it.
  bool operator==(const DirectoryMember&) const = default;
  template <class Archive>
  void fields(Archive& a) {
    a(number, at, removed);
  }
};

struct LanePlace {
  std::uint32_t term = 1;     // Of the move that brought it there; its log's are never lower.
  std::uint8_t replicas = 1;  // How many homes follow.
  MemberNumber home = 0;
  bool operator==(const LanePlace&) const = default;
  template <class Archive>
  void fields(Archive& a) {
    a(term, replicas, home);
  }
};

// What the planner knows about a member.
struct MemberRole {
  Bytes zone;
  bool is_known = false;  // It has reported the other fields, and may be given replicas.
  bool has_logs = false;  // It has stored Raft logs, so it must not found its groups again.
  bool is_witness = false;
  bool is_draining = false;
  bool is_away = false;  // Unreachable for so long that its replicas go to other members.
  // Removed without a majority's consent. No group counts it as a voter, whatever its log says.
  bool is_abandoned = false;

  bool operator==(const MemberRole&) const = default;
  // A member that is about to leave has withdrawn from the plan, and votes until it is replaced.
  bool is_retiring() const { return is_draining && !is_known; }

  template <class Archive>
  void fields(Archive& a) {
    a(zone, is_known, has_logs, is_witness, is_draining, is_away, is_abandoned);
  }
};

// Begins a lane's log anew, after it has lost its voters for good.
struct LaneRestart {
  std::uint32_t term = 0;   // Above every term of the earlier log. 0 if there was no restart.
  MemberNumber member = 0;  // Creates the new log. Cleared when the lane has had a leader.
  bool operator==(const LaneRestart&) const = default;
  // The new log starts beyond the end of the earlier one, so no old replica can match it.
  std::uint64_t first_index() const { return std::uint64_t{term} << 36; }
  template <class Archive>
  void fields(Archive& a) {
    a(term, member);
  }
};

struct GroupPlan {
  // The members that should hold the group. Its own log says which ones do.
  std::vector<MemberNumber> replicas;
  // Its first voters, which create the group from their own rows. Never changes.
  std::vector<MemberNumber> founders;
  LaneRestart restart{};  // Directory::fields() stores it.
  // When an operator last gave up entries that its log may have had, in Unix milliseconds; or 0.
  // Its streams continue above the offsets that were in use then. Directory::fields() stores it.
  std::uint64_t lost_at = 0;

  bool operator==(const GroupPlan&) const = default;

  template <class Archive>
  void fields(Archive& a) {
    a(replicas, founders);
  }
};

struct DirectoryVersion {
  std::uint32_t term = 0;  // Of lane 0.
  std::uint64_t number = 0;
  auto operator<=>(const DirectoryVersion&) const = default;
};

struct Directory {
  std::uint8_t feature_level = 1;  // Comes first: it may change the form of all that follows.
  ClusterId cluster;
  Bytes name;
  std::uint64_t number = 1;              // Rises with each change.
  std::vector<DirectoryMember> members;  // By number, from 1, without a gap.
  std::vector<LanePlace> lanes;          // By lane.
  // Only from replicated_level on. A lane's `home` is then its preferred leader.
  std::vector<MemberRole> roles;  // Parallel to `members`.
  std::vector<GroupPlan> groups;  // By GroupId.
  FormatVersion format_version = format_version_min;

  bool operator==(const Directory&) const = default;
  bool is_replicated() const { return feature_level >= replicated_level; }
  // No node serves such a cluster. See Founding.
  bool is_outdated() const { return format_version < format_version_min; }
  DirectoryVersion version() const { return {lanes[0].term, number}; }
  // nullptr: there is no such member. Removed ones are found, too.
  const DirectoryMember* find(const NodeId& node) const;
  const DirectoryMember* find(MemberNumber member) const;
  const NodeId& writer() const { return find(lanes[0].home)->at.node; }
  template <class Archive>
  void fields(Archive& a) {
    versions(a);
    a(cluster, name, number, members, lanes);
    if (is_replicated()) a(roles, groups);
    if (format_version < stored_since::node_names) return;
    for (DirectoryMember& each : members) a(each.name);
    for (GroupPlan& each : groups) a(each.restart);
    if (format_version < stored_since::loss_times) return;
    for (GroupPlan& each : groups) a(each.lost_at);
  }
  // Write and read the format version and the feature level.
  void versions(Encoder& out) const;
  void versions(Decoder& in);
};

// The first one. Members are numbered by their addresses; each lane lies where rendezvous hashing
// wants it, as long as nobody has more than one lane more than another. REQUIRES: 1 to members_most
// different nodes; a name of at most cluster_name_bytes.
Directory create_directory(const ClusterId& cluster, BytesView name, std::vector<NodeAt> first);

// What its writer changes. False, and no change: there is no number left, or it was removed.
// A new member gets the next number and no lanes; one who is there already may have moved.
bool admit(Directory& directory, const NodeAt& node);
// False, and no change: the version is not higher, or a member is not among the `supporters`.
bool raise_format(Directory& directory, FormatVersion version,
                  const std::vector<MemberNumber>& supporters);
// Makes the next directory follow every one that a writer may have made meanwhile, for a change
// that does not go through the cluster log.
void skip_numbers(Directory& directory);
// False: it is home to a lane, or no member.
bool remove_member(Directory& directory, MemberNumber member);
// `closed`: the last term of the log where it was, which is written there no more.
// False: `to` is no member or has it, or no term is left.
bool move_lane(Directory& directory, LaneId lane, MemberNumber to, std::uint32_t closed);

// A member that is lost for good, and with it the logs of its lanes: they begin anew with the
// heirs, whoever of them has the fewest. False, and no change: it is no member, or there is no
// heir.
bool give_up_member(Directory& directory, MemberNumber member,
                    const std::vector<MemberNumber>& heirs);

// Returns true if the lane may have begun anew after the loss of a member. Many thousands of starts
// and moves have the same effect, so callers must tolerate a wrong true.
bool was_inherited(const LanePlace& lane);

// Moves a lane of a lost member. False: as for move_lane().
bool inherit_lane(Directory& directory, LaneId lane, MemberNumber heir);

enum class Succession : std::uint8_t {
  same,
  newer,    // To be taken over.
  older,    // Its holder is to be told ours.
  foreign,  // Another cluster's: never taken over.
  forked,   // Two changes that do not know of one another: not taken over; somebody has to look.
};
Succession compare(const Directory& ours, const Directory& theirs);

// Who holds a lane's log says so to its peers, when a link comes up and after each move. It is
// its own knowledge, stored with the log, not read in the directory.
struct LaneClaim {
  LaneId lane = 0;
  std::uint32_t term = 0;
  MemberNumber home = 0;
  bool operator==(const LaneClaim&) const = default;
  template <class Archive>
  void fields(Archive& a) {
    a(lane, term, home);
  }
};
enum class ClaimStanding : std::uint8_t {
  confirmed,  // The lane is where the directory says.
  ahead,      // Of a move that this directory does not know: wait for the newer one.
  stale,      // The lane has moved on: its former home is to be told the directory.
  unfounded,  // Nobody has given the lane to this node.
};
ClaimStanding judge(const Directory& directory, const LaneClaim& claim);

Bytes encode_directory(const Directory& directory);
// False: not exactly one that keeps what is said above.
bool decode_directory(BytesView bytes, Directory& directory);
bool is_valid(const Directory& directory);

}  // namespace naru::cluster
