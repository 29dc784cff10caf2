// broker/session/context/shard_output.hpp
//
// What the cores of one shard ask of the world outside, gathered over one turn of its loop, and
// what they are told once about it.
//
// Sans-IO values. Filled by the shard's cores, emptied by its edge (broker/shard/loop/shard.hpp, or
// the simulator). Lives on the shard. Bounded by what one turn of input can cause.
//
// ORDER, once for all: the edge takes `horizon` first, then `resume_commits`, then hands `units` to
// the committer, then `hops` to the other shards, then answers `fences`, then sends output. Nothing
// that depends on a unit is in any of the other lists before that unit's outcome came back.
#pragma once

#include <cstdint>
#include <vector>

#include <boost/container/small_vector.hpp>

#include "broker/auth/gate.hpp"
#include "broker/auth/peer_names.hpp"
#include "broker/mqtt/routing/filter_index.hpp"
#include "broker/mqtt/types.hpp"
#include "broker/session/context/client_traces.hpp"
#include "broker/session/context/connection_change.hpp"
#include "broker/session/context/horizon_change.hpp"
#include "broker/session/context/shard_counters.hpp"
#include "broker/session/context/shard_settings.hpp"
#include "broker/session/hop/hop_batches.hpp"
#include "storage/base/blocks.hpp"
#include "storage/base/clock.hpp"
#include "storage/kv/commit_unit.hpp"

namespace naru::broker {

// What the disk has room for. Acknowledgements, cursors and whatever frees room always go through.
struct DiskRoom {
  bool streams = true;
  bool sessions = true;  // And retained messages.
  bool ledger = true;
  bool operator==(const DiskRoom&) const = default;
};

// What is known of a connection before its first packet.
struct Peer {
  Bytes address;
  ListenerNumber listener = 0;
  bool user_from_certificate = false;  // Then CONNECT's user name and password do not count.
  bool own_bridge = false;             // It is one of our bridges: nobody asks what it may.
  mqtt::ReasonCode refusal{};          // A limit keeps it out: the answer to its CONNECT.
  mqtt::Qos max_qos = mqtt::Qos::exactly_once;  // Of what it publishes, and is granted.
  std::uint8_t refused_versions = 0;            // Bit N is set if protocol level N is not accepted.
  const Bytes* mount_point = nullptr;           // The listener's, which outlives it. Null: none.
  std::shared_ptr<const PeerNames> names{};
  BytesView user() const { return names ? BytesView{names->user} : BytesView{}; }
  BytesView common_name() const { return names ? BytesView{names->common_name} : BytesView{}; }
};

// Messages a queue or an outbox needs back in memory.
struct Fetch {
  LaneId lane = 0;
  SessionNumber session = 0;  // 0: the outbox below.
  std::uint64_t outbox = 0;
  std::vector<std::uint64_t> numbers;          // Queue numbers, ascending.
  std::vector<std::uint64_t> journal_numbers;  // Of the same places.
};
struct Fetched {
  Fetch request;
  std::vector<storage::MessageRef> messages;  // Same places; empty where the journal has none.
};

struct HandOver {
  ConnectionId connection = 0;
  std::uint16_t shard = 0;
  Peer peer;
  WireBytes bytes{};  // Of its handshakes and its CONNECT.
};
// A request of the API that waited for a commit.
struct Answered {
  std::uint64_t request = 0;
  bool failed = false;
};

// What a client was not allowed or did wrong, for the log (broker/session/front/denials.hpp).
struct Denial {
  enum class Kind : std::uint8_t {
    connect,
    publish,
    subscribe,
    deliver,
    // A limit keeps the connection out (broker/session/front/denials.cpp has their words).
    full,
    address_full,
    connection_rate,
    address_rate,
    memory,
    late,  // It has not said CONNECT in time.
    // It asks for more than a limit allows.
    filter_levels,
    filters_full,
    client_rate,
    unreleased,
    // Its connection ends: it broke the protocol, or was silent too long.
    protocol,
    silent,
    reply,  // Its reply to a command cannot be read.
    ban,
  };
  Kind kind = Kind::connect;
  Bytes client_id, user, address;
  Bytes topic;  // Or filter; empty: connect.
  Bytes why;
  std::uint64_t more = 0;  // Of the same client, user and kind, since the last that was told.
};

// The records that a lane's leader has made in one turn or beat. They become one entry of its Raft
// log.
struct LaneProposal {
  LaneId lane = 0;
  std::uint32_t term = 0;
  Blocks records;  // Each encoded.
  // The records, by their position, whose message was encoded without its payload.
  std::vector<std::pair<std::size_t, storage::MessageRef>> detached{};
  bool is_on_beat = false;  // Set if the other leaders propose at the same moment.
};

// The lane's next records are committed, and this node can read them.
struct LaneCommit {
  LaneId lane = 0;
  std::uint32_t term = 0;
  // One for each record; 0 if it has no entry.
  boost::container::small_vector<std::uint64_t, 6> journal_numbers;
};

struct ShardOutput {
  std::vector<HorizonChange> horizon;
  std::vector<storage::CommitUnit> units;
  HopBatches hops;
  std::vector<hop::RouteFence> fences;  // To be answered when all of `hops` is handed over.
  std::vector<ConnectionId> dirty;      // Have bytes to send.
  std::vector<ConnectionId> closing;    // To be closed when their output is sent.
  std::vector<ConnectionId> resumed;    // Will take input again.
  std::vector<HandOver> hand_overs;
  std::vector<Fetch> fetches;
  std::vector<Answered> answered;
  std::vector<Denial> denials;
  std::vector<ConnectionChange> connection_changes;
  std::vector<Application> applications;  // To be judged elsewhere.
  std::vector<RightQuestion> questions;   // The same.
  bool resume_commits = false;            // The committer may take units of this shard again.
  ClientTraces traces;                    // The API takes their lines, not the edge.
};

}  // namespace naru::broker
