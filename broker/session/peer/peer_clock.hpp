// broker/session/peer/peer_clock.hpp
//
// PeerClock tells when, by this node's store time, another node has sent something. What came
// quickest shows how far the two clocks are apart; what takes longer was held up on its way, or
// this node stood still, and is that much older. So what expires does so in time, wherever it was
// stuck.
//
// Sans-IO value. One thread; one for each link, whose first word counts as quick. Bounds: clocks
// may drift apart by 1 ms a second.
#pragma once

#include <algorithm>
#include <cstdint>
#include <limits>

#include "storage/base/clock.hpp"

namespace naru::broker {

class PeerClock {
 public:
  // sent_at: by the peer's store time. now: by ours, when it came.
  StoreMillis when(StoreMillis sent_at, StoreMillis now) {
    const auto behind = static_cast<std::int64_t>(now - sent_at);
    if (behind_ != unknown) behind_ += static_cast<std::int64_t>((now - at_) / drift_every);
    if (behind_ == unknown || now - at_ >= drift_every) at_ = now;
    behind_ = std::min(behind_, behind);
    return sent_at + static_cast<StoreMillis>(behind_);
  }

 private:
  static constexpr std::int64_t unknown = std::numeric_limits<std::int64_t>::max();
  static constexpr StoreMillis drift_every = 1'000;

  std::int64_t behind_ = unknown;  // Our clock's lead over the peer's, as the quickest word says.
  StoreMillis at_ = 0;             // Until then drift is counted in.
};

}  // namespace naru::broker
