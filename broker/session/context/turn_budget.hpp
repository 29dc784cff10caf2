// broker/session/context/turn_budget.hpp
//
// TurnBudget says how much of what clients send a shard takes on in one turn, so that it soon looks
// at all its sockets again. Work is counted in steps of some 20 to 100 ns: a level of the tree of
// filters, or a row of the route table. A packet is a few, and a long one more.
//
// There are three budgets. A connection is heavy when one read of it took more than a share, or its
// next packet will, and light again when all it had took less. Light ones have a budget of their
// own: they wait for no heavy one, however many of those there are, and cannot starve them either.
// The third is for what lanes owe: what a PUBREL will take there, its front does not know.
//
// Acknowledgements that a clean session owes take from none of them, up to as many as the last
// turn's deliveries call for and acks_spare more: it loses what it is too far behind with, and is
// not to be behind because it is not listened to.
//
// Sans-IO. Lives on the shard; not thread-safe. Owned by Publisher, where most steps are taken.
// Bounded by: limits::steps_of_turn for each budget, and the one packet that goes beyond.
// Source: the new and old flows of FQ-CoDel, RFC 8290 section 4.
#pragma once

#include <cstdint>
#include <utility>

#include "storage/base/limits.hpp"

namespace naru::broker {

class TurnBudget {
 public:
  // One read of one connection.
  class Read {
   public:
    explicit Read(TurnBudget& budget) : budget_(budget), begun_(budget.spent_), counted_(begun_) {}
    // And what was spent on it, against that budget. True: its connection is heavy from now on.
    bool count_packet(std::size_t bytes, bool as_heavy) {
      budget_.spend(steps_of_packet + bytes / bytes_of_step);
      const std::uint64_t before = std::exchange(counted_, budget_.spent_);
      if (!as_heavy) budget_.light_ += counted_ - before;
      return took_share();
    }
    bool has_counted() const { return counted_ != begun_; }
    bool took_share() const { return counted_ - begun_ > limits::steps_of_share; }

   private:
    TurnBudget& budget_;
    std::uint64_t begun_, counted_;
  };

  void begin_turn() {
    is_crowded_ = !has_room(false);
    spent_ = light_ = owed_ = 0;
    acks_ = acks_spare + std::exchange(acks_expected_, 0);
  }
  void spend(std::uint64_t steps) { spent_ += steps; }
  void spend_on_filters(std::uint64_t changed) { spent_ += changed * steps_of_filter; }
  bool has_room(bool is_heavy) const {
    return (is_heavy ? spent_ - light_ - owed_ : light_) <= limits::steps_of_turn;
  }
  bool has_run_out() const { return !has_room(true) || !has_room(false); }
  // Light ones have had to wait. Then it pays to look at what a publish will take before it does.
  bool is_crowded() const { return is_crowded_; }

  template <class Publish>
  void spend_on_owed(Publish&& publish) {
    const std::uint64_t before = spent_;
    spend(steps_of_packet);
    publish();
    owed_ += spent_ - before;
  }
  bool has_room_for_owed() const { return owed_ <= limits::steps_of_turn; }

  void expect_acks(unsigned count) { acks_expected_ += count; }
  bool has_room_for_ack() const { return acks_ != 0; }
  void spend_on_ack() { --acks_; }  // REQUIRES: has_room_for_ack().

 private:
  static constexpr std::uint64_t steps_of_packet = 4;
  static constexpr std::size_t bytes_of_step = 256;
  static constexpr std::uint64_t steps_of_filter = 40;  // Which take as long as a change of one.
  // They do not come in step with turns, and a backlog is to shrink.
  static constexpr std::uint64_t acks_spare = 2 * limits::steps_of_turn;

  std::uint64_t spent_ = 0, light_ = 0, owed_ = 0;  // All else counts as heavy.
  std::uint64_t acks_ = 0, acks_expected_ = 0;      // Left of this turn; for the next.
  bool is_crowded_ = false;
};

}  // namespace naru::broker
