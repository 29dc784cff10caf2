// broker/bridge/send_pace.hpp
//
// SendPace limits the bytes in flight to what the link carries in a second and one round trip. A
// backlog then waits in the bridge and not in the network, where nothing could overtake it.
//
// No IO. A value. Bounded by the acknowledgements of that time.
#pragma once

#include <algorithm>
#include <deque>

#include "storage/base/clock.hpp"
#include "storage/base/invariant.hpp"

namespace naru::broker {

class SendPace {
 public:
  bool is_full() const { return in_flight_ >= std::max(bytes_min, recent_bytes_); }
  void on_sent(std::size_t bytes) { in_flight_ += bytes; }
  void on_acknowledged(std::size_t bytes, Instant sent_at, Instant now) {
    NARU_INVARIANT(bytes <= in_flight_);
    in_flight_ -= bytes;
    round_trip_ = std::min(round_trip_, now - sent_at);
    recent_.emplace_back(now, bytes);
    recent_bytes_ += bytes;
    for (; now - recent_.front().first > Seconds{1} + round_trip_; recent_.pop_front())
      recent_bytes_ -= recent_.front().second;
  }

 private:
  static constexpr std::size_t bytes_min = 4'096;

  std::size_t in_flight_ = 0, recent_bytes_ = 0;
  Duration round_trip_ = Seconds{3};  // The shortest so far.
  std::deque<std::pair<Instant, std::size_t>> recent_;
};

}  // namespace naru::broker
