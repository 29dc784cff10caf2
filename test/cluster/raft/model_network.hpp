// test/cluster/raft/model_network.hpp
//
// ModelNetwork carries encoded messages between nodes in virtual time. By default it is reliable
// and ordered.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <utility>

#include "cluster/raft/messages.hpp"
#include "storage/base/check.hpp"
#include "storage/base/clock.hpp"
#include "storage/base/rng.hpp"
#include "storage/base/tagged.hpp"

namespace naru::cluster::raft::testing {

class ModelNetwork {
 public:
  struct Received {
    Node from = 0;
    Message message;
  };

  double loss = 0;  // The probabilities for each message.
  double duplication = 0;
  double delay = 0;  // Later messages overtake a delayed one.
  // If set, the messages for which it returns true are lost.
  std::function<bool(Node from, Node to, const Message&)> drops;

  explicit ModelNetwork(Rng rng) : rng_(rng) {}

  void cut(Node from, Node to) { cuts_.emplace(from, to); }
  void heal() { cuts_.clear(); }
  bool connects(Node from, Node to) const { return !cuts_.contains({from, to}); }
  void lose_messages_to(Node node) { in_flight_.erase(node); }

  void send(Node from, const Outgoing& outgoing, Instant now) {
    if (!connects(from, outgoing.to) || rng_.chance(loss)) return;
    Bytes bytes;
    encode_variant(outgoing.message, bytes);
    auto& queue = in_flight_[outgoing.to];
    if (rng_.chance(duplication)) queue.emplace(late(now), std::pair{from, bytes});
    queue.emplace(rng_.chance(delay) ? late(now) : now, std::pair{from, std::move(bytes)});
  }

  // Returns the next message that has arrived before `now`.
  std::optional<Received> receive(Node to, Instant now) {
    auto& queue = in_flight_[to];
    while (!queue.empty() && queue.begin()->first < now) {
      const auto [from, bytes] = std::move(queue.extract(queue.begin()).mapped());
      Received received{from, {}};
      NARU_CHECK(decode_variant(bytes, received.message));
      if (connects(from, to) && !(drops && drops(from, to, received.message))) return received;
    }
    return std::nullopt;
  }

 private:
  Instant late(Instant now) { return now + Millis{rng_.below(rng_.chance(0.2) ? 3'000 : 200)}; }

  Rng rng_;
  std::set<std::pair<Node, Node>> cuts_;
  std::map<Node, std::multimap<Instant, std::pair<Node, Bytes>>> in_flight_;  // By receiver.
};

}  // namespace naru::cluster::raft::testing
