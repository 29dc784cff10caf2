// broker/sink/rejection_screen.hpp
//
// RejectionScreen decides whether rejected records or their target are at fault. A table without
// the current partition answers each record exactly as it would answer a bad one. So the screen
// holds a rejected record until the target accepts one that is at least as new. Older records prove
// nothing, because a fault can concern a range of time.
//
//   sending --many keys are rejected, and few accepted--> stalled
//   sending --held records leave no capacity to try other keys--> probing
//   probing, stalled --enough keys are accepted--> sending
//
// While probing or stalled, a lane sends one record at a time and stops at a rejected one. So each
// attempt costs the target at most one rejected record per lane, and keeps the order of each key.
//
// No IO. Lives on the sink's thread. Owned by SinkCore. Bounded by SinkSettings and keys_max.
#pragma once

#include <bitset>
#include <map>
#include <set>
#include <vector>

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
  static constexpr std::size_t many_keys = 5;
  // The target works if it accepts more than one key for this many that it rejects.
  static constexpr std::size_t rejected_per_accepted = 10;
  // Keys that are known to mix good and bad records count after this many rejections in a row.
  static constexpr std::uint64_t mixed_records_max = 100;
  // How long a record is held while no other lane has records, and at most.
  static constexpr Seconds hold_min{2}, hold_max{30};

  enum class Verdict : std::uint8_t {
    wait,
    bury,    // The held records become dead letters.
    resend,  // They are sent again now.
    stall,   // They are sent again after a back-off.
  };
  // The lanes that have no held record.
  struct OtherLanes {
    bool have_in_flight = false, have_unread = false;
    bool are_starved = false;  // Set if there is no capacity to read, and no commit will free any.
  };

  // Only Refusal::unfit counts against the target. Other records are held to keep their order.
  void hold(SinkRejection rejection, const SinkParcel& parcel, Instant now);
  void on_accepted(const SinkParcel& parcel);
  // The caller must call release() after every verdict but `wait`.
  Verdict decide(OtherLanes others, Instant now);
  std::vector<SinkRejection> release();
  Instant deadline(Instant now) const;  // When time alone can change the verdict.

  bool is_active() const { return is_probing() || !held_.records.empty(); }
  bool is_probing() const { return phase_ != Phase::sending; }
  bool is_stalled() const { return phase_ == Phase::stalled; }
  bool holds(LaneId lane) const { return held_.lanes.test(lane); }
  // Returns true if the verdict depends on records that are not sent yet.
  bool wants_records() const { return is_active() && !target_works(); }
  Bytes stall_reason() const;

 private:
  static constexpr std::size_t keys_max = 4096;
  enum class Phase : std::uint8_t { sending, probing, stalled };

  bool target_works() const;
  bool rejects_many_keys() const;
  Verdict decide_while_sending(OtherLanes others, Instant now);
  Verdict decide_while_probing(OtherLanes others, Instant now);
  void remember_odd_keys();

  Phase phase_ = Phase::sending;
  struct Held {
    std::vector<SinkRejection> records;
    std::bitset<cluster::lane_count> lanes;
    std::set<std::uint64_t> new_keys;  // Neither odd nor excused.
    Instant since{};
  } held_;
  // What has happened since the first rejection. Cleared when the target is found to work.
  struct Evidence {
    std::set<std::uint64_t> rejected_keys, accepted_keys;
    std::size_t new_keys = 0;  // Of rejected_keys, those that were not odd before.
    std::uint64_t rejected_records = 0, accepted_records = 0;
    WallMillis oldest_rejected = UINT64_MAX, newest_accepted = 0;
    Bytes reason;
  } evidence_;
  // Keys with recent dead letters. The value is set once the key has had a record accepted, too.
  std::map<std::uint64_t, bool> odd_keys_;
  Instant forget_odd_keys_at_{};
  // Keys that were still rejected when the last stall ended. The target may have been repaired just
  // after that, so they are sent again. Their records up to this time cause no second stall.
  std::set<std::uint64_t> excused_keys_;
  WallMillis excused_until_ = 0;
};

}  // namespace naru::broker
