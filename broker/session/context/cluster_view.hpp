// broker/session/context/cluster_view.hpp
//
// ClusterView is what a shard knows of the other nodes: who leads which lane, and who can be
// reached. A node on its own has an empty one.
//
// Sans-IO values. Made by the edge from the directory and the links that are open; each shard has
// its own copy, which changes between two turns. Bounded by members_max.
#pragma once

#include <algorithm>
#include <bitset>
#include <cstddef>
#include <map>
#include <vector>

#include "broker/mqtt/routing/place.hpp"
#include "cluster/lanes/lane_id.hpp"
#include "storage/base/format_version.hpp"

namespace naru::broker {

struct ClusterView {
  MemberNumber member = 0;            // This node.
  std::vector<Place> leaders;         // By lane; empty: this node leads all of them.
  std::vector<MemberNumber> homes;    // By lane, also of nodes that are away; empty: the same.
  std::vector<std::uint16_t> shards;  // Of other members: how many; 0: it cannot be reached.
  // Every member has told what it wants, or is dead. Until then nobody could say whom a message
  // would be missed by, and no publish is read.
  bool knows_all = true;
  bool is_late = false;            // This process stood still: what it knows may be old.
  bool is_whole = true;            // Every member can be reached.
  std::vector<MemberNumber> slow;  // Other nodes that take less than this one has for them.
  // Of other members: how often the link was lost, and with it what had been said on it.
  std::map<MemberNumber, std::uint32_t> losses;

  // Members whose subscriptions are not all known: unreachable ones, those that are still sending
  // them, and this node while it rebuilds the groups of inherited lanes.
  std::vector<MemberNumber> unknown;
  // Lanes that began anew when a lost member was removed.
  std::bitset<cluster::lane_count> inherited;
  // The lanes are Raft groups. A lane's home is then 0 while it has no reachable leader, and it is
  // 0 in at least one view between two terms.
  bool is_replicated = false;
  // Set from this node's start until each member has been greeted or counts as dead. Such a member
  // may still take this node for dead, and would not wait for a new subscription.
  bool is_starting = false;
  bool needs_second_copy = false;  // It is replicated, and has at least three members.
  // Cleared while this node lacks the leases of a majority, which may have elected other leaders.
  bool holds_leases = true;
  // By lane: how often its leader has changed in the views of this shard, which counts them.
  std::vector<std::uint32_t> leader_changes{};
  FormatVersion format_version = format_version_max;  // Of the cluster, or of a single node.
  bool supports(Feature feature) const { return naru::supports(format_version, feature); }

  bool has_leaderless_lane() const { return std::ranges::find(homes, 0) != homes.end(); }
  bool can_publish() const { return knows_all && !is_late; }
  bool reaches(MemberNumber node) const { return node < shards.size() && shards[node] != 0; }
  bool is_unknown(MemberNumber node) const {
    return std::ranges::find(unknown, node) != unknown.end();
  }
  bool is_slow(MemberNumber node) const {
    return !slow.empty() && std::ranges::find(slow, node) != slow.end();
  }
  bool is_alone() const {
    return std::ranges::all_of(shards, [](std::uint16_t count) { return count == 0; });
  }
  std::uint32_t losses_of(MemberNumber node) const {
    const auto found = losses.find(node);
    return found == losses.end() ? 0 : found->second;
  }
  MemberNumber home_of(std::size_t lane) const { return homes.empty() ? member : homes[lane]; }
  // Where the publishes of one of our shards go on another node: always to the same of its shards,
  // so that they keep their order. REQUIRES: reaches(node).
  Place counterpart(MemberNumber node, std::uint16_t shard) const {
    return place_of(node, static_cast<std::uint16_t>(shard % shards[node]));
  }
  // Every other node that can be reached, and every shard of them.
  template <class Visitor>
  void each_node(Visitor&& visit) const {
    for (std::size_t node = 0; node < shards.size(); ++node) {
      if (shards[node] != 0) visit(static_cast<MemberNumber>(node));
    }
  }
  template <class Visitor>
  void each_away(Visitor&& visit) const {
    each_node([&](MemberNumber node) {
      for (std::uint16_t shard = 0; shard < shards[node]; ++shard) visit(place_of(node, shard));
    });
  }
};

}  // namespace naru::broker
