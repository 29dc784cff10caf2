// broker/sink/rejection_screen.hpp
//
// RejectionScreen decides whether rejected records or their target are at fault. A table without
// the current partition answers each record exactly as it would answer a bad one. So the screen
// holds a rejected record until the target has accepted one that is at least as new. Older records
// prove nothing, because a fault can concern a range of time.
//
// The target may have been repaired in between. So a rejection that is no longer fresh does not
// count, and its record is sent once more. That is impossible once the target has a later record of
// the same lane, because a key's order must not turn round.
//
// If the target accepts nothing for `fresh_for`, the sink stalls. Each attempt then sends one
// record of each lane at a time, and a lane stops at a rejected one. Only the probed lane goes on,
// to find a good record after bad ones. It goes last, so that a repair seldom falls between its
// rejections and its first accepted record.
//
// No IO. Lives on the sink's thread. Owned by SinkCore. Bounded by SinkSettings and probe_depth().
#pragma once

#include <array>
#include <deque>
#include <map>
#include <set>

#include "broker/sink/sink_values.hpp"
#include "storage/base/bytes.hpp"

namespace naru::broker {

struct SinkRejection {
  SinkPlace place;
  Refusal refusal = Refusal::unfit;
  Bytes text;
  PartList parts{};  // The rejected ones. Set when SinkCore asks for the dead letter.
};

class RejectionScreen {
 public:
  static constexpr Seconds fresh_for{2};
  // An attempt ends after this time, even if other lanes still have older records to send.
  static constexpr Seconds attempt_max{30};

  enum class Verdict : std::uint8_t {
    wait,
    resend,  // The held records are sent again now.
    stall,   // They are sent again after a back-off.
  };

  // Both append the records that become dead letters to `burials`, in the order of each lane.
  // Only Refusal::unfit counts against the target. Other records are held to keep their order.
  void hold(SinkRejection rejection, WallMillis received_at, Instant now,
            std::deque<SinkRejection>& burials);
  void on_accepted(SinkPlace place, WallMillis received_at, Instant now,
                   std::deque<SinkRejection>& burials);
  // The caller must drop its target after every verdict but `wait`.
  Verdict decide(bool has_in_flight, bool has_unread, Instant now);
  void on_target_dropped();
  Instant deadline(Instant now) const;  // When time alone can change the verdict.

  bool is_active() const { return is_stalled() || !held_.empty(); }
  bool is_stalled() const { return stall_.has_value(); }
  bool holds(LaneId lane) const { return held_.contains(lane); }
  // Returns false if the lane must not be read, unless it is the probed one.
  bool allows_reading(LaneId lane, Instant now) const;
  // Returns how many records of the probed lane this attempt may send.
  std::uint64_t probe_depth() const;
  Bytes stall_reason() const;

 private:
  struct Held {
    SinkRejection rejection;
    WallMillis received_at = 0;
    Instant rejected_at{};
    bool is_bad = false;      // Set if it waits only for the earlier records of its lane.
    bool is_outdone = false;  // Set when a newer record is accepted, but too late to count.
  };
  struct Stall {
    WallMillis oldest_rejected = 0;  // In the latest attempt.
    std::uint64_t attempts = 1;
  };

  void release_bad(LaneId lane, std::deque<SinkRejection>& burials);
  Verdict begin_resend();
  Verdict begin_stall();

  std::map<LaneId, std::deque<Held>> held_;  // No entry is empty.
  std::optional<Stall> stall_;
  // By lane, the offset that the present target has accepted last, or a part of it.
  std::array<std::uint64_t, cluster::lane_count> last_accepted_{};
  // Lanes and offsets of the outdone records that are sent again. A second rejection is final.
  std::set<std::pair<LaneId, std::uint64_t>> resent_;
  // Set when the target is shown to work, but held records need another try. Reading stops, and
  // the verdict follows when nothing is in flight.
  bool wants_resend_ = false;
  Instant waits_since_{};  // The first rejection, or outside a stall the latest acceptance.
  Instant rejected_at_{};
  Bytes reason_;
};

}  // namespace naru::broker
