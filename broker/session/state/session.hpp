// broker/session/state/session.hpp
//
// What a lane knows of a client, of its session, and of a message the broker owes: the durable part
// as records made it, and beside it what only the lane's leader needs.
//
// Sans-IO data. Lives on the shard that owns the lane. Owned by LaneState.
// Bounded by: the limits the leader enforces at append.
#pragma once

#include <map>
#include <memory>
#include <variant>
#include <vector>

#include <boost/unordered/unordered_flat_set.hpp>

#include "broker/session/context/filter_list.hpp"
#include "broker/session/hop/hop.hpp"
#include "broker/session/state/group.hpp"
#include "broker/session/state/session_queue.hpp"
#include "storage/base/fifo.hpp"
#include "storage/base/lazy_map.hpp"

namespace naru::broker {

// A QoS 0 delivery that waits in memory until the queue is sent through the number `after`.
struct DeferredDelivery {
  std::size_t bytes() const { return sizeof(*this) + deliver.message.message->encoded().size(); }

  std::uint64_t after = 0;
  hop::QueueDeliver deliver;
};

// What a leader keeps for a session while it changes filters, receives QoS 2, defers QoS 0 or is in
// a group.
struct SessionWork {
  bool empty() const {
    return filter_hops.empty() && volatile_inbound.empty() && volatile_bytes == 0 &&
           receiving.empty() && returns.empty() && deferred.empty();
  }

  std::vector<std::variant<hop::Subscribe, hop::Unsubscribe>> filter_hops;
  // QoS 2 before PUBREL that only connected clients wanted: the session's, but only in memory.
  boost::unordered_flat_map<std::uint16_t, storage::MessageRef> volatile_inbound;
  std::uint64_t volatile_bytes = 0;                    // Of them, until they are out.
  boost::unordered_flat_set<std::uint16_t> receiving;  // Inbound ids being committed.
  // QoS 2 that it gives back: nobody else may have it before.
  AfterCursor<hop::GroupAnswer> returns;
  Fifo<DeferredDelivery> deferred;  // For the present connection only.
  std::size_t deferred_bytes = 0;
};

// Every replica holds one for each offline device, so rarely used members are allocated on demand.
struct Session {
  // Frees the tables that are empty. Call when the client disconnects.
  void free_unused() {
    inbound.free_if_empty();
    commands.free_if_empty();
    lent.free_if_empty();
    if (work->empty()) work.reset();
  }

  SessionNumber number = 0;
  Bytes client_id;
  FilterList filters;
  SessionQueue queue;
  LazyMap<std::uint16_t, std::uint64_t> inbound;  // Packet id -> outbox id.

  // The leader's own, not part of the durable state.
  ConnectionId connection = 0;
  std::uint64_t epoch = 0;
  std::uint32_t walks = 0;  // Over retained topics, of which a step is still to come.
  std::uint8_t cursors_in_flight = 0;
  bool fetching = false, dirty = false;
  // Set when a change of subscriptions is submitted; cleared when it is committed or has failed.
  // Later requests wait in SessionWork::filter_hops.
  bool filters_in_flight = false;
  Lazy<SessionWork> work;
  // Queue number -> command id. A campaign gives every offline device one entry.
  LazyMap<std::uint64_t, Bytes, std::map<std::uint64_t, Bytes>> commands;
  LazyMap<std::uint64_t, Lent> lent;  // Queue number -> whose it is.
  std::unique_ptr<Group> group;       // Set where the session is a group's.
};

struct Client {
  storage::SessionRow row;
  std::unique_ptr<Session> session;  // Set exactly when row.number != 0.
};

struct Outbox {
  storage::OutboxRow row;
  std::uint64_t journal_number = 0;
  storage::Origin origin;       // Of its message.
  storage::MessageRef message;  // Of one that is delayed: only while it is published.
  bool releasing = false, publishing = false, published = false;  // Leader: on their way; once.
};

}  // namespace naru::broker
