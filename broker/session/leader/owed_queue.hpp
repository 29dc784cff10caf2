// broker/session/leader/owed_queue.hpp
//
// OwedQueue holds the publishes that a shard's lanes owe and a turn had no time for. Clients take
// turns, and each keeps its order, from one session to the next and up to its will.
//
// Sans-IO. Lives on one shard; not thread-safe. Owned by LaneOutboxes, by value.
// Bounded by: the open outboxes, and max_waiting bytes of each session for what nobody stores.
#pragma once

#include <algorithm>
#include <list>
#include <map>
#include <optional>
#include <utility>
#include <variant>

#include "broker/session/context/connection_id.hpp"
#include "broker/session/hop/hop_values.hpp"

namespace naru::broker {

// A QoS 2 publish that nobody stored, after its PUBREL. It outlives its session.
struct ReleasedLive {
  ConnectionId connection = 0;
  std::uint16_t packet_id = 0;
  storage::MessageRef message;
  SessionNumber session = 0;
  std::optional<Bytes> user;  // At its PUBREL: by now the client id may be another's.
};

struct Owed {
  LaneId lane = 0;                                 // Of its client.
  std::variant<std::uint64_t, ReleasedLive> what;  // The former: the id of an outbox.
};

class OwedQueue {
 public:
  bool empty() const { return of_clients_.empty(); }
  bool has_client(BytesView client_id) const { return of_clients_.contains(client_id); }
  bool has_lane(LaneId lane) const { return std::ranges::any_of(of_clients_, IsOf{lane}); }

  void push(BytesView client_id, Owed owed) {
    of_clients_[Bytes{client_id}].push_back(std::move(owed));
  }
  // The oldest of the next client. REQUIRES: !empty().
  Owed pop() {
    auto next = of_clients_.upper_bound(last_served_);
    if (next == of_clients_.end()) next = of_clients_.begin();
    last_served_ = next->first;
    Owed owed = std::move(next->second.front());
    next->second.pop_front();
    if (next->second.empty()) of_clients_.erase(next);
    return owed;
  }
  void forget(LaneId lane) { std::erase_if(of_clients_, IsOf{lane}); }

 private:
  using OfClients = std::map<Bytes, std::list<Owed>, std::less<>>;  // No list is empty.
  struct IsOf {
    bool operator()(const OfClients::value_type& each) const {
      return each.second.front().lane == lane;
    }
    LaneId lane;
  };

  OfClients of_clients_;
  Bytes last_served_;
};

}  // namespace naru::broker
