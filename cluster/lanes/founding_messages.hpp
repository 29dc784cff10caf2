// cluster/lanes/founding_messages.hpp
//
// What nodes say to one another to found a cluster and to join one, and what each of them keeps
// about it. Format 1 (storage/base/archive.hpp); a directory has its own.
//
// Sans-IO; pure. Any thread; values. Bounded by members_most; bytes from outside are refused.
// Source: Lamport, Paxos Made Simple (2001), section 2.2.
#pragma once

#include <optional>
#include <variant>

#include "cluster/lanes/directory.hpp"

namespace naru::cluster::founding {

// One try of one node to found a cluster. The later one wins; none comes twice.
struct Ballot {
  std::uint32_t round = 0;
  NodeId node;
  auto operator<=>(const Ballot&) const = default;
  template <class Archive>
  void fields(Archive& a) {
    a(round, node);
  }
};

// What a ballot is about: the cluster as it shall begin.
struct Decree {
  Ballot ballot;
  Directory directory;
  bool operator==(const Decree&) const = default;
  template <class Archive>
  void fields(Archive& a) {
    a(ballot, directory);
  }
};

// Vote in no earlier ballot than mine, and say what you have voted for.
struct Prepare {
  std::uint64_t list = 0;  // Only nodes with the same list of nodes found together.
  Ballot ballot;
  bool operator==(const Prepare&) const = default;
  template <class Archive>
  void fields(Archive& a) {
    a(list, ballot);
  }
};
struct Promise {
  Ballot ballot;
  std::optional<Decree> accepted;
  bool operator==(const Promise&) const = default;
  template <class Archive>
  void fields(Archive& a) {
    a(ballot, accepted);
  }
};
// Vote for this.
struct Accept {
  std::uint64_t list = 0;
  Decree decree;
  bool operator==(const Accept&) const = default;
  template <class Archive>
  void fields(Archive& a) {
    a(list, decree);
  }
};
struct Accepted {
  Ballot ballot;
  bool operator==(const Accepted&) const = default;
  template <class Archive>
  void fields(Archive& a) {
    a(ballot);
  }
};
// I have promised to vote in no ballot before this one.
struct Outbid {
  Ballot promised;
  bool operator==(const Outbid&) const = default;
  template <class Archive>
  void fields(Archive& a) {
    a(promised);
  }
};
// There is a cluster; this is its directory.
struct Told {
  Directory directory;
  bool operator==(const Told&) const = default;
  template <class Archive>
  void fields(Archive& a) {
    a(directory);
  }
};
// This node wants to be a member, or is one and has a new address.
struct JoinAsk {
  NodeAt node;
  bool operator==(const JoinAsk&) const = default;
  template <class Archive>
  void fields(Archive& a) {
    a(node);
  }
};

// This member has this outdated directory, and serves nothing until that is raised. Only a cluster
// below format_version_min gets this message.
struct AwaitsUpgrade {
  DirectoryVersion version;
  bool operator==(const AwaitsUpgrade&) const = default;
  template <class Archive>
  void fields(Archive& a) {
    a(version.term, version.number);
  }
};

// The tag of a message is its place here. Append only.
using Message =
    std::variant<Prepare, Promise, Accept, Accepted, Outbid, Told, JoinAsk, AwaitsUpgrade>;

Bytes encode_message(const Message& message);
bool decode_message(BytesView bytes, Message& message);

// What a node has to remember of it, as one value that replaces the one before.
struct Kept {
  Ballot promised;
  std::optional<Decree> accepted;
  std::optional<Directory> joined;  // The cluster it belongs to; then there is nothing else.
  bool operator==(const Kept&) const = default;
  template <class Archive>
  void fields(Archive& a) {
    a(promised, accepted, joined);
  }
};

Bytes encode_kept(const Kept& kept);
// False: damaged, or of a later release. Such a node must not start with an empty one instead.
bool decode_kept(BytesView bytes, Kept& kept);

}  // namespace naru::cluster::founding
