// broker/sink/suspect_lanes.hpp
//
// SuspectLanes lists the lanes whose records a sink must send one by one, and divides the time
// between them and the other lanes. A target sends either single records or batches, so the two
// groups take turns. A lane is listed
//
//   - up to the last record of a rejected batch, to find the record that is at fault;
//   - while it is stuck at a rejected record that may not become a dead letter;
//   - while it keeps producing dead letters, so that they spoil no batches of other lanes.
//
// No IO. Lives on the sink's thread. Owned by SinkCore. Bounded by the number of lanes.
#pragma once

#include <map>
#include <optional>
#include <utility>

#include "broker/sink/sink_feed.hpp"

namespace naru::broker {

class SuspectLanes {
 public:
  using Feeds = std::map<LaneId, SinkFeed>;

  // A turn ends only if the other group has records. Each new turn costs a new connection.
  static constexpr Seconds single_turn{1}, batch_turn{3};
  static constexpr Seconds batch_turn_while_stuck{10};
  // A lane with two dead letters within this time is odd, until it has had none for as long.
  static constexpr Seconds odd_lifetime{30};

  // The lane's records up to this one are sent alone, starting now.
  void add(SinkPlace place);
  void on_batch_rejected(SinkPlace place);
  void on_stuck(SinkPlace place, BytesView why);
  void on_dead_letter(LaneId lane, Instant now);
  void on_target_ready(Instant now) {
    turn_began_ = now;
    has_turn_failed_ = false;
  }
  void erase(LaneId lane) { lanes_.erase(lane); }

  // Removes the lanes that are gone or no longer suspect, and chooses the stuck lane to retry.
  void prune(const Feeds& feeds, Instant now);
  // Returns the time from which the group that has the turn must read no more records.
  Instant turn_ends_at(const Feeds& feeds) const;
  // Call this when the turn is over but records are in flight, and pass_turn() once none is.
  void begin_draining() { is_draining_ = true; }
  void pass_turn();

  // Returns true, once, if a batch was rejected although none of its records was rejected alone.
  bool take_batch_fault() { return std::exchange(is_batch_at_fault_, false); }

  bool have_turn() const { return have_turn_ && !lanes_.empty(); }
  bool is_draining() const { return is_draining_; }
  // A rejection of a stuck lane fails the whole target. So stuck lanes wait for the other suspects,
  // and are then retried one at a time.
  bool must_wait(LaneId lane, const SinkFeed& feed) const;
  bool contains(LaneId lane) const { return lanes_.contains(lane); }
  // Returns the offset after the records that one transaction may send. REQUIRES: contains(lane).
  std::uint64_t transaction_end(LaneId lane, const SinkFeed& feed) const;
  // Returns the reason of the latest rejection if a lane is stuck.
  std::optional<BytesView> stuck_reason(const Feeds& feeds) const;

 private:
  struct Lane {
    std::uint64_t last = 0;          // The last offset that is sent alone, unless the lane is odd.
    std::uint64_t stuck_at = 0;      // The lane is stuck until it has passed this offset.
    std::uint64_t stuck_number = 0;  // The value of stuck_count_ at its latest rejection.
    bool is_odd = false;
  };

  void choose_retried(const Feeds& feeds);

  std::map<LaneId, Lane> lanes_;
  std::map<LaneId, Instant> last_dead_letter_;
  Bytes stuck_reason_;
  std::uint64_t stuck_count_ = 0;
  std::optional<LaneId> retried_;
  bool is_draining_ = false;  // Cleared by prune().
  bool is_batch_at_fault_ = false;
  bool have_turn_ = false;
  std::optional<Instant> turn_began_;  // Empty until the turn's target is ready.
  // Set when a lane gets stuck, which ends the turn of the suspects; cleared for the next target.
  bool has_turn_failed_ = false;
};

}  // namespace naru::broker
