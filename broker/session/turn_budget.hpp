// broker/session/turn_budget.hpp
//
// TurnBudget says how much of what clients send a shard takes on in one turn, so that it soon looks
// at all its sockets again. Work is counted in steps of some 20 to 100 ns: a level of the tree of
// filters, or a row of the route table. A packet is a few.
//
// There are two budgets. A connection is heavy when one read of it took more than a share, and
// light again when all it had took less. Light ones have a budget of their own: they wait for no
// heavy one, however many of those there are, and cannot starve them either.
//
// Sans-IO. Lives on the shard; not thread-safe. Owned by Publisher, where most steps are taken.
// Bounded by: limits::steps_of_turn for each budget, and the one packet that goes beyond.
// Source: the new and old flows of FQ-CoDel, RFC 8290 section 4.
#pragma once

#include <algorithm>
#include <cstdint>
#include <utility>

#include "storage/base/limits.hpp"

namespace naru::broker {

class TurnBudget {
 public:
  // One read of one connection.
  class Read {
   public:
    Read(TurnBudget& budget, bool is_heavy)
        : budget_(budget), begun_(budget.spent_), counted_(begun_), is_heavy_(is_heavy) {}
    // And what was spent on it, against the connection's budget. True: it is heavy, now or before.
    bool count_packet() {
      budget_.spend(steps_of_packet);
      const std::uint64_t before = std::exchange(counted_, budget_.spent_);
      if (is_heavy_) return true;
      budget_.light_ += counted_ - before;
      return is_heavy_ = took_share();
    }
    bool took_share() const { return counted_ - begun_ > limits::steps_of_share; }

   private:
    TurnBudget& budget_;
    std::uint64_t begun_, counted_;
    bool is_heavy_;
  };

  void begin_turn() { spent_ = light_ = 0; }
  void spend(std::uint64_t steps) { spent_ += steps; }
  void spend_on_filters(std::uint64_t changed) { spent_ += changed * steps_of_filter; }
  // What nobody stores its lane publishes in the turn of its PUBREL, so that is paid ahead: with
  // what its PUBLISH took to match. That may have changed or be unknown, hence a least price.
  void spend_on_release(std::uint64_t matched) { spent_ += std::max(matched, steps_of_release); }
  std::uint64_t spent() const { return spent_; }
  bool has_room(bool is_heavy) const {
    return (is_heavy ? spent_ - light_ : light_) <= limits::steps_of_turn;
  }
  bool has_run_out() const { return !has_room(true) || !has_room(false); }

 private:
  static constexpr std::uint64_t steps_of_packet = 4, steps_of_release = 64;
  static constexpr std::uint64_t steps_of_filter = 10;  // Which take as long as a change of one.

  std::uint64_t spent_ = 0, light_ = 0;  // All else counts as heavy, also what lanes publish.
};

}  // namespace naru::broker
