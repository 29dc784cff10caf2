// broker/fleet/erasure/scrub_schedule.hpp
//
// ScrubSchedule decides when a node scrubs its store. One scrub serves all erasures that have
// gathered, and a pause follows it.
//
// No IO. Used on one thread at a time.
#pragma once

#include <algorithm>
#include <utility>

#include "storage/base/clock.hpp"

namespace naru::broker {

class ScrubSchedule {
 public:
  static constexpr Seconds pause_max{3'600}, retry{60};

  enum class Due : std::uint8_t {
    no,
    for_erasures,
    // A witness or a drained node stores no erasure, but has logs, retained messages or old files.
    if_without_lanes,
  };

  ScrubSchedule(Instant now, bool is_in_cluster)
      : paused_until_(now), routine_at_(is_in_cluster ? now + retry : Instant::never()) {}

  // Call once a second while no scrub runs. `serial` is ErasureIndex::pending().
  Due tick(Instant now, std::uint64_t serial, bool is_journal_held) {
    constexpr unsigned unsettled_ticks_max = 30;
    const bool is_settled = std::exchange(last_serial_, serial) == serial;
    // While a lane arrives, the journal would keep all its entries.
    if (now < paused_until_ || is_journal_held) return Due::no;
    if (serial != 0)
      return is_settled || ++unsettled_ticks_ > unsettled_ticks_max ? Due::for_erasures : Due::no;
    if (now < routine_at_) return Due::no;
    routine_at_ = now + pause_max;
    return Due::if_without_lanes;
  }

  void on_scrubbed(Instant now, Duration took) {
    constexpr int pause_over_work = 10;
    pause(now + std::min<Duration>(pause_over_work * took, pause_max));
  }
  void on_failed(Instant now) { pause(now + retry); }

 private:
  void pause(Instant until) {
    paused_until_ = until;
    unsettled_ticks_ = 0;
  }

  Instant paused_until_;
  Instant routine_at_;             // When a member that holds no lanes scrubs next.
  std::uint64_t last_serial_ = 0;  // As of the previous tick.
  unsigned unsettled_ticks_ = 0;
};

}  // namespace naru::broker
