// broker/session/leader/session_drops.hpp
//
// SessionDrops counts the messages that one lane has dropped for each of its sessions, for
// `naru clients explain`. A session without drops has no entry.
//
// No IO. Used on one shard. Part of a lane's LeaderState, so a restart or a change of leader resets
// it. Bounded by sessions_max.
#pragma once

#include <map>

#include "broker/session/context/client_traces.hpp"

namespace naru::broker {

struct DropCounts {
  std::uint64_t queue_full = 0, expired = 0, lost = 0;
  WallMillis last_at = 0;
};

class SessionDrops {
 public:
  static constexpr std::size_t sessions_max = 512;

  // REQUIRES: the cause is queue_full, expired or lost. A lane knows no others.
  void add(std::uint64_t session, DropCause cause, WallMillis now) {
    if (counts_.size() == sessions_max && !counts_.contains(session)) {
      // Finding the entry with the oldest drop would cost a scan for each dropped message.
      const auto next = counts_.upper_bound(session);
      counts_.erase(next == counts_.end() ? counts_.begin() : next);
      has_overflowed_ = true;
    }
    DropCounts& counts = counts_[session];
    if (cause == DropCause::queue_full) ++counts.queue_full;
    if (cause == DropCause::expired) ++counts.expired;
    if (cause == DropCause::lost) ++counts.lost;
    counts.last_at = now;
  }
  void forget(std::uint64_t session) { counts_.erase(session); }

  DropCounts of(std::uint64_t session) const {
    const auto found = counts_.find(session);
    return found == counts_.end() ? DropCounts{} : found->second;
  }
  // Returns true if the counts of some session were discarded to make space.
  bool has_overflowed() const { return has_overflowed_; }

 private:
  std::map<std::uint64_t, DropCounts> counts_;  // By session number.
  bool has_overflowed_ = false;
};

}  // namespace naru::broker
