// broker/replication/host/peer_messages.hpp
//
// What the replication cores of two nodes send each other. All of it belongs to feature level 2.
//
// No IO. Bytes from another node are validated by the decoders.
#pragma once

#include <optional>
#include <variant>
#include <vector>

#include "cluster/lanes/directory.hpp"
#include "cluster/raft/messages.hpp"
#include "storage/base/blocks.hpp"
#include "storage/base/clock.hpp"

namespace naru::broker {

namespace peer {

// A part of a state machine as of `position`. The next one follows its SnapshotAck.
struct SnapshotChunk {
  cluster::raft::Term term = 0;
  cluster::raft::Position position;
  cluster::raft::Configuration configuration;
  std::uint64_t transfer = 0;  // Chosen by the sender.
  std::uint64_t sequence = 0;  // From 0.
  bool is_last = false;
  Bytes data;

  template <class Archive>
  void fields(Archive& a) {
    a(term, position, configuration, transfer, sequence, is_last, data);
  }
};

struct SnapshotAck {
  std::uint64_t transfer = 0;
  bool is_stored = false;  // If not, the transfer is over.

  template <class Archive>
  void fields(Archive& a) {
    a(transfer, is_stored);
  }
};

// ---- Requests to the leader of the cluster log. The sender repeats one until its directory shows
// the effect.

struct Admit {
  cluster::NodeAt node;

  template <class Archive>
  void fields(Archive& a) {
    a(node);
  }
};

// The sender's own role.
struct Describe {
  cluster::MemberRole role;

  template <class Archive>
  void fields(Archive& a) {
    a(role);
  }
};

struct Remove {
  cluster::MemberNumber member = 0;

  template <class Archive>
  void fields(Archive& a) {
    a(member);
  }
};

struct PreferLeader {
  std::vector<cluster::LaneId> lanes;
  cluster::MemberNumber member = 0;

  template <class Archive>
  void fields(Archive& a) {
    a(lanes, member);
  }
};

// ---- From format version 3 on.

// The sender's own name, for the leader of the cluster log.
struct Name {
  Bytes name;
  template <class Archive>
  void fields(Archive& a) {
    a(name);
  }
};

// The sender's condition, a few times a second. See PeerReports.
struct Report {
  // A group in which the sender leads the receiver, or follows it.
  struct Contact {
    cluster::GroupId group = 0;
    cluster::raft::Term term = 0;
    bool is_leader = false;
    template <class Archive>
    void fields(Archive& a) {
      a(group, term, is_leader);
    }
  };
  struct Leaderless {
    cluster::LaneId lane = 0;
    cluster::raft::Position last;  // Of the log of the sender's copy; 0 if it has none.
    template <class Archive>
    void fields(Archive& a) {
      a(lane, last);
    }
  };

  std::vector<cluster::MemberNumber> reached;  // Its peers, the oldest link first.
  std::uint8_t shortage = 0;           // How many kinds of data it rejects for lack of disk space.
  bool is_stalled = false;             // Its disk takes no writes.
  bool steps_aside = false;            // See LinkCuts.
  std::vector<Leaderless> leaderless;  // In order.
  std::vector<Contact> contacts;
  template <class Archive>
  void fields(Archive& a) {
    a(reached, shortage, is_stalled, steps_aside, leaderless, contacts);
  }
};

// For the leader of the cluster log.
struct RestartLanes {
  struct Lane {
    cluster::LaneId lane = 0;
    cluster::LaneRestart restart;
    template <class Archive>
    void fields(Archive& a) {
      a(lane, restart);
    }
  };
  std::vector<Lane> lanes;
  template <class Archive>
  void fields(Archive& a) {
    a(lanes);
  }
};

// See PayloadExchange.
struct SharedPayload {
  Bytes name, bytes;
  template <class Archive>
  void fields(Archive& a) {
    a(name, bytes);
  }
};

struct PayloadMissing {
  Bytes name;
  template <class Archive>
  void fields(Archive& a) {
    a(name);
  }
};

// A chunk whose records name payloads. Those that the sender has sent before have no bytes.
struct SharingChunk {
  SnapshotChunk chunk;
  std::vector<SharedPayload> payloads;
  template <class Archive>
  void fields(Archive& a) {
    a(chunk, payloads);
  }
};

// ---- From format version 4 on.

// Follows a Report, in place of its contacts for these groups. See raft::Group::on_rest().
struct Rests {
  struct Group {
    cluster::GroupId group = 0;
    cluster::raft::Position position;
    template <class Archive>
    void fields(Archive& a) {
      a(group, position);
    }
  };
  std::vector<Group> groups;
  template <class Archive>
  void fields(Archive& a) {
    a(groups);
  }
};

// The usual messages of all groups; see beat_table.hpp.
struct Beat {
  struct Batch {
    StoreMillis time = 0;  // When its entries were proposed.
    SharedBytes packed;
    template <class Archive>
    void fields(Archive& a) {
      a(time, packed);
    }
  };
  std::vector<Batch> batches;
  Bytes rows;
  template <class Archive>
  void fields(Archive& a) {
    a(batches, rows);
  }
};

// Sent with each Report, for each group of which the sender cannot read some rows.
struct Damaged {
  template <class Archive>
  void fields(Archive& /*a*/) {}
};

// The leader's answer to Damaged: it has read its whole copy, and can refill the receiver.
struct Replaceable {
  cluster::raft::Term term = 0;
  template <class Archive>
  void fields(Archive& a) {
    a(term);
  }
};

// ---- From format version 5 on.

// Follows a Report. See DiskPace.
struct DiskTime {
  std::uint32_t write_ms = 0;
  bool is_slow = false;
  template <class Archive>
  void fields(Archive& a) {
    a(write_ms, is_slow);
  }
};

// A message's tag is its position in this list. Append only.
using Message =
    std::variant<cluster::raft::VoteRequest, cluster::raft::VoteResponse, cluster::raft::Append,
                 cluster::raft::AppendResponse, cluster::raft::TimeoutNow, SnapshotChunk,
                 SnapshotAck, Admit, Describe, Remove, PreferLeader, Name, Report, RestartLanes,
                 SharedPayload, PayloadMissing, SharingChunk, Rests, Beat, Damaged, Replaceable,
                 DiskTime>;

// The messages of all groups for one node.
struct Frame {
  StoreMillis sent_at = 0;
  Blocks messages;

  void add(cluster::GroupId group, const Message& message);

  template <class Archive>
  void fields(Archive& a) {
    a(sent_at, messages);
  }
};

// Returns the encoded Frame that has only this message.
Bytes encode_beat_frame(StoreMillis sent_at, const Beat& beat);

// Decodes one of Frame::messages. Returns false if it is malformed.
bool decode_message(BytesView bytes, cluster::GroupId& group, Message& message);

// ---- On the data link, in order with route updates and hops.

// The sender leads this group and serves it.
struct Claim {
  cluster::GroupId group = 0;
  cluster::raft::Term term = 0;
  cluster::raft::Configuration configuration;  // The committed one.
  std::vector<cluster::MemberNumber> in_sync;  // The voters that are current, the sender included.

  bool operator==(const Claim&) const = default;

  template <class Archive>
  void fields(Archive& a) {
    a(group, term, configuration, in_sync);
  }
};

// All claims of the sender. It has resigned from any group that is missing.
struct Claims {
  std::uint64_t resignations = 0;  // Rises whenever it resigns.
  std::vector<Claim> claims;

  template <class Archive>
  void fields(Archive& a) {
    a(resignations, claims);
  }
};

// No hop follows this that was addressed to a lane before that resignation.
struct ClaimsSeen {
  std::uint64_t resignations = 0;

  template <class Archive>
  void fields(Archive& a) {
    a(resignations);
  }
};

using LeaderMessage = std::variant<Claims, ClaimsSeen>;  // Append only.

Bytes encode_leader_mail(const LeaderMessage& message);  // As a whole NodeMail.
bool decode_leader_message(BytesView bytes, LeaderMessage& message);

}  // namespace peer

}  // namespace naru::broker
