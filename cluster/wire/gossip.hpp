// cluster/wire/gossip.hpp
//
// Gossip is one datagram between two nodes: a header that says who speaks for which process, what
// its kind needs, and rows of news about members. Format 1; integers are big endian.
//
// Sans-IO; pure. Any thread; values. Bounded: datagram_bytes, a row at most 529 bytes. Bytes from
// outside are refused with a GossipError and change nothing.
//
//   format 1 | kind 1 | cluster 16 | sender 16 | version 8 | address 18 | target 16
//   what the kind has (gossip.cpp: kind_rows) | number of rows 1 | rows: kind 1, size 2, body
//
// A row of an unknown kind is passed over: a later release may add one.
#pragma once

#include <array>
#include <compare>
#include <cstdint>
#include <variant>
#include <vector>

#include "cluster/wire/node_id.hpp"
#include "storage/base/bytes.hpp"

namespace naru::cluster {

// Without what sealing adds (cluster/wire/seal.hpp); with it, below 1,400: no fragments.
inline constexpr std::size_t datagram_bytes = 1'350;
// Of a node's broken links; who has more tells of these.
inline constexpr std::size_t links_down_most = 32;

// An IPv6 address; IPv4 as ::ffff:a.b.c.d.
struct Address {
  std::array<std::uint8_t, 16> ip{};
  std::uint16_t port = 0;
  auto operator<=>(const Address&) const = default;
  template <class Archive>
  void fields(Archive& a) {
    a(ip, port);
  }
};

// Which word about a member is newer: its start, then how often it has contradicted since.
struct Version {
  std::uint32_t incarnation = 0;
  std::uint32_t refutation = 0;
  auto operator<=>(const Version&) const = default;
};

// In this order a later one wins against an earlier one of the same version.
enum class MemberState : std::uint8_t { alive, suspect, dead, left };

// What a node says about itself. `number` ascends with each change worth telling.
struct Health {
  std::uint32_t number = 0;
  bool serving = false;
  bool disk_ok = true;
  std::uint16_t feature_level = 0;  // The highest that its release can read; 0: not told.
  std::uint8_t load = 0;            // Percent of its processors; 255: more.
  std::uint16_t commit_millis = 0;  // 99 of 100 commits are faster.
  bool operator==(const Health&) const = default;
};

struct MemberRow {
  NodeId node;
  Version version;
  MemberState state = MemberState::alive;
  Address address;
  NodeId by;  // Who accuses; nobody unless suspect or dead, never the node itself.
  Health health;
  bool operator==(const MemberRow&) const = default;
};
// To whom its data link has been down for longer than a moment.
struct LinksRow {
  NodeId node;
  std::uint32_t incarnation = 0;
  std::uint32_t number = 0;
  std::vector<NodeId> down;  // At most links_down_most.
  bool operator==(const LinksRow&) const = default;
};
// A node that an operator has removed; nobody takes it back while this is kept.
struct TombstoneRow {
  NodeId node;
  std::uint32_t generation = 0;    // The later removal of a node wins.
  std::uint32_t seconds_left = 0;  // For how long it is to be kept.
  bool operator==(const TombstoneRow&) const = default;
};
using Row = std::variant<MemberRow, LinksRow, TombstoneRow>;

enum class GossipKind : std::uint8_t {
  probe = 1,  // Are you there?
  answer,     // Yes; or: yes, `about` is.
  probe_for,  // Ask `about` for me.
  cannot,     // `about` has not answered me yet.
  news,       // Nothing but rows.
  sync_ask,   // This is the digest of what I know.
  sync_page,  // It is another one than mine: a page of what I know.
  conflict,   // There is another process that says it is you; number: its incarnation.
};

struct Gossip {
  GossipKind kind = GossipKind::news;
  ClusterId cluster;
  NodeId sender;
  Version version;
  Address address;  // The sender's own word for where it is.
  NodeId target;    // Nobody: whoever is there.
  std::uint32_t number = 0;
  NodeId about;
  Address about_address;
  Health health;
  std::uint64_t digest = 0;
  bool wants_back = false;  // Of a page: send yours.
  std::vector<Row> rows;
  bool operator==(const Gossip&) const = default;
};

enum class GossipError : std::uint8_t { none, other_format, malformed };

// REQUIRES: gossip_size(gossip) <= datagram_bytes.
Bytes encode_gossip(const Gossip& gossip);
GossipError decode_gossip(BytesView bytes, Gossip& gossip);

std::size_t gossip_size(const Gossip& gossip);
std::size_t row_size(const Row& row);

}  // namespace naru::cluster
