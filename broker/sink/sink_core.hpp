// broker/sink/sink_core.hpp
//
// SinkCore leads one sink of this node: what of its stream is read next, what is under way, how far
// the target has it, and what follows when the target refuses a record or does not answer.
//
// Sans-IO:    outcomes and time go in; next() says what to do, until it says nothing.
// Lives on:   the sink's thread. Not thread-safe.
// Owned by:   SinkDriver (broker/sink/sink_driver.hpp) or a test.
// Bounded by: records_max and bytes_max, sent and not yet behind the committed offset.
//
//   connecting --on_ready()--> delivering --nothing moves, or a failure--> stalled
//   stalled --the target takes something--> delivering
//   any --set_paused()--> paused, where what is under way may still arrive --> connecting
//
// Each lane has an offset of its own, committed in that lane and never before the target has
// everything in front of it. A target that fails is dropped with all that was under way, and a new
// one begins behind the last record that was delivered without a gap: what comes twice was under
// way, and the order of a key never turns round. A batch that was refused goes again as single
// records, one of each lane at a time: that finds the one that is at fault, and trying it again
// repeats little else. If none is at fault, the batches that follow are halved, until the target
// fails. SuspectLanes gives the other lanes their turns meanwhile. RejectionScreen decides whether
// a record that was refused alone becomes a dead letter.
#pragma once

#include <bitset>
#include <deque>
#include <map>
#include <optional>
#include <variant>

#include "broker/sink/rejection_screen.hpp"
#include "broker/sink/sink_values.hpp"
#include "broker/sink/suspect_lanes.hpp"
#include "storage/base/back_off.hpp"
#include "storage/base/result.hpp"

namespace naru::broker {

class SinkCore {
 public:
  enum class State : std::uint8_t { connecting, delivering, stalled, paused };

  struct Look {};  // Ask the lanes what there is: on_looked().
  struct Open {    // Make the target: on_ready(), or on_failed().
    SinkBatches batches;
  };
  struct Close {};  // Drop the target with all that is under way: nothing of it comes in any more.
  struct Read {     // Send these records while take() says so, then on_read().
    LaneId lane = 0;
    std::uint64_t from = 1, end = 1;
  };
  struct Commit {  // Of each lane the offset that follows: on_committed().
    std::vector<SinkPlace> offsets;
  };
  using Bury = SinkRejection;  // Make it a dead letter: on_buried().
  using Action = std::variant<Look, Open, Close, Read, Commit, Bury>;

  SinkCore(SinkSettings settings, Rng rng) : settings_(settings), rng_(rng) {}

  void begin(bool paused, Instant now);
  std::optional<Action> next(Instant now);
  Instant next_deadline() const { return deadline_; }

  void on_news() { has_news_ = true; }  // Something was committed, perhaps to the stream.
  void on_looked(const std::vector<SinkLane>& lanes, Instant now);
  // held: as SinkTargetOwner has it; those records are delivered.
  void on_ready(const std::vector<SinkPlace>& held, Instant now);
  void on_failed(BytesView why, Instant now);
  // No lane is read until a Look shows that it is claimed.
  void on_claims_lost();
  // An attempt to fence a lane's former writer has failed. A later stall gives this reason.
  void on_claim_failed(BytesView why);
  // Nobody answers, and nothing is under way: on_ready() follows.
  void on_away(Instant now);
  // The next record of a Read. False: not now, the Read is over.
  bool take(SinkPlace place, const SinkParcel& parcel, Instant now);
  void on_read(const Read& read, bool to_its_end);
  // Of one part of a record.
  void on_delivered(SinkPlace place, Instant now);
  // The target would accept the record, but has not stored it yet.
  void on_tried(SinkPlace place, Instant now);
  void on_refused(SinkPlace place, Refusal refusal, BytesView why, Instant now);
  void on_buried(SinkPlace place, bool ok, Instant now);
  void on_committed(const std::vector<SinkPlace>& offsets, bool ok, Instant now);
  void on_trouble(BytesView why);  // The target goes on trying.
  // A pending record was erased. The target is dropped with its copy, and the rest is read again.
  void on_erased() { drop_target(); }
  // The target holds its records on purpose, until their batch is full. That is not a stall.
  void on_collecting(Instant now) { moved_at_ = now; }
  // The sink's thread did not run for this long, as in a stopped process. That time does not count
  // against the target, whose response may be waiting to be read.
  void on_suspended(Duration time, Instant now);
  // Returns true if the target should not wait for fuller batches.
  bool wants_flush() const;
  void set_paused(bool paused, Instant now);
  // Paused, with nothing under way and all that has arrived committed.
  bool is_at_rest() const;

  State state() const { return state_; }
  Instant since() const { return since_; }
  const Bytes& last_error() const { return last_error_; }
  const SinkCounters& counters() const { return counters_; }
  std::uint64_t lost_in_state() const { return counters_.lost - lost_before_; }
  SinkLag lag() const;
  const std::map<LaneId, SinkFeed>& feeds() const { return feeds_; }
  RewindId rewind_of(const Read& read) const { return feeds_.at(read.lane).rewind(); }

 private:
  void enter(State state, Instant now);
  void judge(Instant now);
  void judge_claims(Instant now);
  void drop_target();
  void drop_rewound_feeds(const std::vector<SinkLane>& lanes);
  void fail(BytesView why, Instant now);
  void moved(Instant now);
  bool has_room() const;
  bool has_room(const SinkFeed& feed) const;
  bool is_full() const;
  void stall_at(SinkPlace place, BytesView why, Instant now);
  bool wants_single() const { return suspects_.have_turn() || screen_.is_stalled(); }
  bool has_unread(LaneId lane, const SinkFeed& feed) const;
  void choose_probed_lane();
  void screen_rejections(Instant now);
  void choose_batches();
  void end_turn_if_due(Instant now);
  std::optional<Action> next_burial();
  std::optional<Action> next_of_target(Instant now);
  std::optional<Action> next_read(Instant now);
  // Returns the offset up to which the lane may be read now.
  std::uint64_t read_end(LaneId lane, const SinkFeed& feed, Instant now) const;
  std::optional<Action> next_commit(Instant now);
  void wait_until(Instant at) { deadline_ = std::min(deadline_, at); }

  const SinkSettings settings_;
  Rng rng_;
  BackOff back_off_{Millis{500}, Seconds{15}};
  State state_ = State::connecting;
  Instant since_{}, moved_at_{}, retry_at_{}, look_at_{}, commit_at_{}, deadline_{};
  Bytes last_error_;
  std::map<LaneId, SinkFeed> feeds_;
  struct Lanes {
    std::bitset<cluster::lane_count> empty;  // Had never had a record when we looked.
    std::bitset<cluster::lane_count> unclaimed;
    std::bitset<cluster::lane_count> expired;  // Retention has removed records that are in flight.
    LaneId last_read = 0;
    std::size_t led = 0;
  } lanes_;
  std::map<std::pair<LaneId, RewindId>, std::uint64_t> held_;  // Of lanes that are not known yet.
  struct ClaimWait {
    Instant since;
    Bytes failure{};
    std::optional<Bytes> stall_reason{};  // Set once the wait has stalled the sink.
  };
  std::optional<ClaimWait> claim_wait_;  // Set while a lane that has had records is unclaimed.
  RejectionScreen screen_;
  struct Attempt {  // Of a sink that the screen has stalled.
    std::optional<LaneId> probed_lane;
    bool is_idle = false;         // Set while no response is awaited.
    bool is_probes_turn = false;  // Set if no other lane has a record to send either.
  } attempt_;
  std::deque<Bury> burials_;
  SinkLoad load_;  // Of all feeds.
  SinkCounters counters_;
  std::uint64_t lost_before_ = 0;  // When it came into its state.
  SuspectLanes suspects_;
  bool has_news_ = true, looking_ = false, committing_ = false;
  bool open_ = false, ready_ = false, closing_ = false;
  SinkBatches batches_;  // Of the target that is open.
};

}  // namespace naru::broker
