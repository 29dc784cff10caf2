// broker/api/cluster/balance_plan.hpp
//
// BalancePlan decides how many clients each node disconnects, and when to stop. The load balancer
// chooses where a client reconnects, so the plan works in rounds and counts again after each. The
// rounds begin small, so that a hopeless run disturbs few clients.
//
//   begin_round() --> take() and note_disconnected() until is_round_over() --> missing() --> again
//
// No IO. Each list has one entry for each node that accepts clients, always in the same order.
#pragma once

#include <cstdint>
#include <limits>
#include <vector>

#include "broker/session/front/client_moves.hpp"

namespace naru::broker {

class BalancePlan {
 public:
  using Nodes = std::vector<ClientCounts>;
  using Shares = std::vector<std::uint64_t>;
  enum class Verdict : std::uint8_t {
    disconnect,
    even,             // The nodes differ by one connection, or by 5 % of their mean, at most.
    not_returned,     // More than a quarter of the last round has not reconnected.
    came_back,        // The last disconnects have not made the nodes more even.
    nothing_to_move,  // The fuller nodes have no movable client.
  };

  // `rate` is in connections a second. A round lasts ten seconds at most.
  explicit BalancePlan(std::uint32_t rate) : round_max_(std::uint64_t{rate} * 10) {}

  // Returns each node's connections above an equal share. REQUIRES: there is a node.
  static Shares surplus_of(const Nodes& nodes);

  // Every result but `disconnect` ends the run. REQUIRES: there is a node.
  Verdict begin_round(const Nodes& nodes);
  // Takes up to `count` disconnects from the round, and returns each node's part.
  Shares take(std::uint64_t count);
  bool is_round_over() const { return taken_ == round_size_; }
  void note_disconnected(std::uint64_t count) { disconnected_ += count; }
  // Returns how many clients of this round have not reconnected.
  std::uint64_t missing(const Nodes& nodes) const;

 private:
  const std::uint64_t round_max_;
  std::uint64_t least_surplus_ = std::numeric_limits<std::uint64_t>::max();  // Of all rounds.
  std::uint64_t in_vain_ = 0;  // Disconnects since least_surplus_ last fell.
  std::uint64_t total_ = 0;    // Disconnects of the earlier rounds.
  // Of the present round:
  Shares pending_;
  std::uint64_t round_size_ = 0, taken_ = 0, disconnected_ = 0;
  std::uint64_t returned_before_ = 0;
};

}  // namespace naru::broker
