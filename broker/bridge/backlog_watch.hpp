// broker/bridge/backlog_watch.hpp
//
// BacklogWatch knows whether the remote broker may lack reports that are no longer live. A guard
// that it checks meanwhile would go by older values.
//
// No IO. A value, for one connection.
#pragma once

#include "storage/base/clock.hpp"
#include "storage/base/invariant.hpp"

namespace naru::broker {

class BacklogWatch {
 public:
  BacklogWatch() = default;
  explicit BacklogWatch(Instant connected_at) : settled_at_(connected_at + settling) {}

  // Call both for each publish that is not live and has waited in the queue.
  void on_sent() { ++in_flight_; }
  void on_answered(Instant now) {
    NARU_INVARIANT(in_flight_ != 0);
    --in_flight_;
    settled_at_ = now + settling;
  }
  // Takes the arrival of the oldest publish that waits for the link, or never().
  void set_waiting_since(Instant arrival) { waiting_since_ = arrival; }

  bool is_behind(Instant now) const {
    return in_flight_ != 0 || now < settled_at_ || waiting_since_ < now + -settling;
  }

 private:
  // In this time, the local broker sends the next part of its queue.
  static constexpr Duration settling = Seconds{1};

  std::size_t in_flight_ = 0;
  Instant settled_at_;
  Instant waiting_since_ = Instant::never();
};

}  // namespace naru::broker
