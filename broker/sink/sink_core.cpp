#include "broker/sink/sink_core.hpp"

#include <algorithm>
#include <utility>

namespace naru::broker {

namespace {

constexpr Seconds stalled_after{5};  // Nothing moves, though something is under way.
// A failover needs a new connection for each former writer, and two leaders can fence each other.
constexpr Seconds claim_stalled_after{15};
constexpr Seconds given_up_after{300};
constexpr Millis look_every{10};  // While there is news all the time.
constexpr Millis commit_every{50};
constexpr Seconds commit_again{1};  // When the store had no room.
constexpr std::uint8_t halvings_max = 10;

// What the lane never had the target has of a store that was lost.
void pass_to(SinkFeed& feed, std::uint64_t held) {
  if (held <= feed.end()) feed.pass_to(held);
}

bool awaits_response(const SuspectLanes::Feeds& feeds) {
  return std::ranges::any_of(feeds, [](const auto& feed) { return feed.second.awaits_response(); });
}

}  // namespace

// ---- state -------------------------------------------------------------------------------------

void SinkCore::enter(State state, Instant now) {
  if (state_ == state) return;
  state_ = state;
  since_ = now;
  lost_before_ = counters_.lost;
}

void SinkCore::judge_claims(Instant now) {
  const Instant limit = claim_wait_->since + claim_stalled_after;
  if (now < limit) return wait_until(limit);
  Bytes reason = "cannot take over a lane from its previous producer";
  if (!claim_wait_->failure.empty()) reason.append(": ").append(claim_wait_->failure);
  // Another cause of a stall, such as a full disk, can also be why the claim waits.
  if (state_ != State::stalled || last_error_ == claim_wait_->stall_reason) last_error_ = reason;
  claim_wait_->stall_reason = std::move(reason);
  enter(State::stalled, now);
}

// What only time says.
void SinkCore::judge(Instant now) {
  if (state_ == State::paused) return;
  if (ready_ && claim_wait_) judge_claims(now);
  if (ready_ && load_.under_way == 0) {
    if (state_ == State::stalled && lag().records == 0) moved(now);
    return;
  }
  if (now - moved_at_ < stalled_after) return wait_until(moved_at_ + stalled_after);
  if (last_error_.empty())
    last_error_ = ready_ ? "the target is not responding" : "the target is unreachable";
  enter(State::stalled, now);
  if (!open_ || (settings_.keeps_requests && ready_ && lanes_.expired.none())) return;
  if (now - moved_at_ < given_up_after) return wait_until(moved_at_ + given_up_after);
  fail("the target has not responded for 5 minutes", now);
}

void SinkCore::moved(Instant now) {
  moved_at_ = now;
  if (state_ == State::paused || screen_.is_stalled()) return;
  auto stuck = suspects_.stuck_reason(feeds_);
  if (!stuck && claim_wait_) stuck = claim_wait_->stall_reason;
  enter(stuck ? State::stalled : State::delivering, now);
  last_error_ = stuck.value_or("");
  back_off_.reset();
}

void SinkCore::drop_target() {
  for (auto& [lane, feed] : feeds_) feed.go_back();
  burials_.clear();
  screen_.on_target_dropped();
  attempt_ = {};
  closing_ = closing_ || open_;
  open_ = ready_ = false;
}

void SinkCore::fail(BytesView why, Instant now) {
  last_error_ = why;
  batches_.halvings = 0;
  drop_target();
  retry_at_ = now + back_off_.next(rng_);
  if (state_ != State::paused) enter(State::stalled, now);
}

void SinkCore::stall_at(SinkPlace place, BytesView why, Instant now) {
  suspects_.on_stuck(place, why);
  fail(why, now);
}

void SinkCore::begin(bool paused, Instant now) {
  state_ = paused ? State::paused : State::connecting;
  since_ = moved_at_ = retry_at_ = look_at_ = commit_at_ = now;
}

void SinkCore::set_paused(bool paused, Instant now) {
  if (paused == (state_ == State::paused)) return;
  const State resumed = ready_ ? State::delivering : State::connecting;
  enter(paused ? State::paused : resumed, now);
  moved_at_ = retry_at_ = now;
}

bool SinkCore::is_at_rest() const {
  return state_ == State::paused && !open_ && !closing_ && !committing_ &&
         std::ranges::none_of(feeds_, [](const auto& feed) { return feed.second.wants_commit(); });
}

bool SinkCore::wants_flush() const {
  if (load_.under_way == 0) return false;
  if (batches_.single || screen_.is_active() || suspects_.is_draining()) return true;
  const bool has_stuck_lane = state_ == State::stalled && suspects_.stuck_reason(feeds_);
  if (state_ != State::delivering && !has_stuck_lane) return true;
  return is_full() && !committing_ &&
         std::ranges::none_of(feeds_, [](const auto& feed) { return feed.second.wants_commit(); });
}

void SinkCore::on_ready(const std::vector<SinkPlace>& held, Instant now) {
  if (!open_ || std::exchange(ready_, true)) return;
  for (const SinkPlace& each : held) {
    const auto feed = feeds_.find(each.lane);
    if (feed == feeds_.end() || lanes_.unclaimed.test(each.lane) ||
        feed->second.rewind() != each.rewind) {
      held_[{each.lane, each.rewind}] = each.offset;
    } else {
      pass_to(feed->second, each.offset);
    }
  }
  moved_at_ = now;
  if (claim_wait_) claim_wait_->since = now;  // No lane can be claimed without a target.
  suspects_.on_target_ready(now);
  // Whether one that has failed is well shows when something arrives.
  if (state_ == State::connecting) moved(now);
}

void SinkCore::on_claims_lost() {
  lanes_.unclaimed.set();
  has_news_ = true;
}

void SinkCore::on_suspended(Duration time, Instant now) {
  moved_at_ = std::min(moved_at_ + time, now);
  if (claim_wait_) claim_wait_->since = std::min(claim_wait_->since + time, now);
}

void SinkCore::on_claim_failed(BytesView why) {
  if (claim_wait_) claim_wait_->failure = why;
}

void SinkCore::on_away(Instant now) {
  if (load_.under_way != 0 || !std::exchange(ready_, false)) return;
  moved_at_ = now;
  if (state_ == State::delivering) enter(State::connecting, now);
}

void SinkCore::on_trouble(BytesView why) {
  // An idle connection may end.
  if (state_ != State::delivering || load_.under_way != 0) last_error_ = why;
}

void SinkCore::on_failed(BytesView why, Instant now) {
  if (open_) fail(why, now);
}

// ---- what there is -----------------------------------------------------------------------------

// The target is replaced too, or its pending responses would confirm the records that are resent.
void SinkCore::drop_rewound_feeds(const std::vector<SinkLane>& lanes) {
  for (const SinkLane& lane : lanes) {
    const auto feed = feeds_.find(lane.lane);
    if (feed == feeds_.end() || feed->second.rewind() == lane.rewind) continue;
    if (open_) drop_target();
    suspects_.erase(lane.lane);
    screen_ = {};
    feeds_.erase(feed);
  }
}

void SinkCore::on_looked(const std::vector<SinkLane>& lanes, Instant now) {
  looking_ = false;
  look_at_ = now + look_every;
  drop_rewound_feeds(lanes);
  // A lane that another node leads now is that node's; ours must not come behind its records.
  const auto is_gone = [&](const auto& feed) {
    const auto lane = std::ranges::find(lanes, feed.first, &SinkLane::lane);
    return lane == lanes.end() || lane->is_unclaimed || lanes_.unclaimed.test(feed.first);
  };
  const bool overlaps = std::ranges::any_of(feeds_, [&](const auto& feed) {
    return feed.second.next() != feed.second.done() && is_gone(feed);
  });
  if (overlaps) drop_target();
  std::erase_if(feeds_, [&](const auto& feed) {
    if (!is_gone(feed)) return false;
    // The lane can return without this offset. A commit also succeeds when it skips a lost lane.
    const bool may_be_ahead = feed.second.wants_commit() || !lanes_.unclaimed.test(feed.first);
    if (settings_.is_atomic && may_be_ahead)
      held_[{feed.first, feed.second.rewind()}] = feed.second.done();
    return true;
  });
  const auto awaits_claim = [](const SinkLane& lane) { return lane.is_unclaimed && lane.end > 1; };
  const auto is_newly_claimed = [this](const SinkLane& lane) {
    return !lane.is_unclaimed && lane.end > 1 && lanes_.unclaimed.test(lane.lane);
  };
  if (std::ranges::none_of(lanes, awaits_claim)) {
    claim_wait_.reset();
  } else if (!claim_wait_ ||
             (!claim_wait_->stall_reason && std::ranges::any_of(lanes, is_newly_claimed))) {
    claim_wait_ = ClaimWait{now};
  }
  lanes_.expired.reset();
  lanes_.led = lanes.size();
  for (const SinkLane& each : lanes) {
    lanes_.unclaimed.set(each.lane, each.is_unclaimed);
    auto feed = feeds_.find(each.lane);
    if (feed == feeds_.end()) {
      if (each.end <= 1) {  // Nothing was ever there.
        lanes_.empty.set(each.lane);
        continue;
      }
      SinkLane known = each;
      if (known.next == 0 && lanes_.empty.test(each.lane)) known.next = 1;  // All of it was for us.
      feed = feeds_.try_emplace(each.lane, known, load_).first;
      if (each.is_unclaimed) continue;
      const auto held = held_.extract({each.lane, each.rewind});
      if (!held.empty()) pass_to(feed->second, held.mapped());
    }
    counters_.lost += feed->second.update(each);
    lanes_.expired.set(each.lane, each.first > feed->second.done());
  }
}

SinkLag SinkCore::lag() const {
  SinkLag lag;
  lag.lanes = lanes_.led;
  for (const auto& [lane, feed] : feeds_) {
    lag.records += feed.behind();
    lag.bytes += feed.bytes_behind();
    const auto oldest = feed.oldest();
    if (oldest && (!lag.oldest || *oldest < *lag.oldest)) lag.oldest = oldest;
  }
  return lag;
}

// ---- records -----------------------------------------------------------------------------------

// Rejected records can use up the capacity, and only a further record can release them.
bool SinkCore::has_room() const {
  return load_.parts == 0 || attempt_.is_idle ||
         (load_.parts < settings_.records_max && load_.bytes < settings_.bytes_max);
}

// A lane may hold three times the capacity that is still free. So a key whose records the target
// handles slowly leaves a quarter of the capacity to the other lanes.
bool SinkCore::has_room(const SinkFeed& feed) const {
  if (!has_room()) return false;
  if (feeds_.size() == 1 || feed.parts() == 0 || attempt_.is_idle) return true;
  return feed.parts() / 3 < settings_.records_max - load_.parts &&
         feed.bytes() / 3 < settings_.bytes_max - load_.bytes;
}

bool SinkCore::is_full() const {
  return !has_room() || std::ranges::any_of(feeds_, [this](const auto& feed) {
    return feed.second.has_more() && !has_room(feed.second);
  });
}

bool SinkCore::take(SinkPlace place, const SinkParcel& parcel, Instant now) {
  const auto feed = feeds_.find(place.lane);
  if (!ready_ || feed == feeds_.end() || !has_room(feed->second)) return false;
  if (!feed->second.can_add(place.offset)) {
    feed->second.wait_at_gap();
    return false;
  }
  if (load_.under_way == 0) moved_at_ = now;
  counters_.lost += feed->second.add(place.offset, parcel);
  // The target is not replaced while this record is in flight.
  if (batches_.single) suspects_.add(place);
  return true;
}

void SinkCore::on_read(const Read& read, bool to_its_end) {
  const auto feed = feeds_.find(read.lane);
  if (feed == feeds_.end() || !to_its_end || feed->second.next() >= read.end) return;
  feed->second.end_here();
  has_news_ = true;
}

void SinkCore::on_delivered(SinkPlace place, Instant now) {
  const auto feed = feeds_.find(place.lane);
  if (feed == feeds_.end() || !feed->second.is_under_way(place.offset)) return;
  const SinkParcel parcel = feed->second.parcel_at(place.offset);
  if (!feed->second.arrive(place.offset)) return;
  screen_.on_accepted(place, parcel.received_at, now, burials_);
  ++counters_.delivered;
  moved(now);
}

void SinkCore::on_tried(SinkPlace place, Instant now) {
  const auto feed = feeds_.find(place.lane);
  if (feed == feeds_.end() || !feed->second.is_under_way(place.offset)) return;
  screen_.on_accepted(place, feed->second.parcel_at(place.offset).received_at, now, burials_);
}

void SinkCore::on_refused(SinkPlace place, Refusal refusal, BytesView why, Instant now) {
  const auto feed = feeds_.find(place.lane);
  if (feed == feeds_.end() || !feed->second.is_under_way(place.offset)) return;
  const bool is_certain = refusal != Refusal::together || batches_.single;
  const bool buries =
      refusal == Refusal::homeless ? settings_.buries_homeless : settings_.buries_unfit;
  if (is_certain && buries) {
    if (feed->second.reject(place)) {
      // Other targets find a bad record without the help of single records.
      const bool spoils_batches =
          refusal == Refusal::together || (refusal == Refusal::unfit && settings_.is_atomic);
      if (spoils_batches && !screen_.is_stalled()) suspects_.on_dead_letter(place.lane, now);
      Bury bury{place, refusal == Refusal::together ? Refusal::unfit : refusal, Bytes{why}};
      if ((settings_.screens_rejections && bury.refusal == Refusal::unfit) ||
          screen_.holds(place.lane)) {
        screen_.hold(std::move(bury), feed->second.parcel_at(place.offset).received_at, now,
                     burials_);
        moved_at_ = now;
      } else {
        burials_.push_back(std::move(bury));
      }
    }
    feed->second.arrive(place.offset);
    return;
  }
  if (is_certain) return stall_at(place, why, now);
  suspects_.on_batch_rejected(place);
  last_error_ = why;  // More of the same batch are to be told; next() goes on with them.
}

void SinkCore::on_buried(SinkPlace place, bool ok, Instant now) {
  const auto feed = feeds_.find(place.lane);
  if (feed == feeds_.end() || !feed->second.is_buried(place.offset)) return;
  if (!ok) return stall_at(place, "the store has no space for a dead letter", now);
  ++counters_.buried;
  feed->second.arrive(place.offset);
  moved(now);
}

void SinkCore::on_committed(const std::vector<SinkPlace>& offsets, bool ok, Instant now) {
  committing_ = false;
  commit_at_ = now + (ok ? Duration{commit_every} : Duration{commit_again});
  if (!ok) {
    last_error_ = "the store has no space for the sink's offsets";
    return;
  }
  for (const SinkPlace& each : offsets) {
    const auto feed = feeds_.find(each.lane);
    if (feed != feeds_.end() && feed->second.rewind() == each.rewind)
      feed->second.commit(each.offset);
  }
  // Its target waits to hear that from the lanes.
  has_news_ = has_news_ || settings_.is_atomic;
}

// ---- what to do --------------------------------------------------------------------------------

std::optional<SinkCore::Action> SinkCore::next(Instant now) {
  deadline_ = Instant::never();
  screen_rejections(now);
  judge(now);
  suspects_.prune(feeds_, now);
  end_turn_if_due(now);
  // From one target to the other kind.
  if (open_ && batches_.single != wants_single()) drop_target();
  if (open_ && state_ == State::paused && load_.under_way == 0) drop_target();
  if (std::exchange(closing_, false)) return Close{};
  if (has_news_ && !looking_) {
    if (now >= look_at_) {
      has_news_ = false;
      looking_ = true;
      return Look{};
    }
    wait_until(look_at_);
  }
  if (auto commit = next_commit(now)) return commit;
  if (auto bury = next_burial()) return bury;
  return state_ == State::paused || suspects_.is_draining() ? std::nullopt : next_of_target(now);
}

bool SinkCore::has_unread(LaneId lane, const SinkFeed& feed) const {
  if (lanes_.unclaimed.test(lane) || suspects_.must_wait(lane, feed)) return false;
  // A gap is crossed only after a commit, which a held record prevents.
  return screen_.holds(lane) ? feed.has_more() : feed.next() < feed.end();
}

// At random, so that a lane with nothing but bad records does not starve the others.
void SinkCore::choose_probed_lane() {
  std::uint64_t candidates = 0;
  for (const auto& [lane, feed] : feeds_) {
    if (feed.behind() > 1 && has_unread(lane, feed) && rng_.below(++candidates) == 0)
      attempt_.probed_lane = lane;
  }
}

void SinkCore::screen_rejections(Instant now) {
  attempt_.is_idle = attempt_.is_probes_turn = false;
  if (!screen_.is_active() || !ready_) return;
  if (screen_.is_stalled() && load_.under_way == 0 && !attempt_.probed_lane) choose_probed_lane();
  const bool has_in_flight = awaits_response(feeds_) || !burials_.empty();
  bool others_have_unread = false, can_probe = false;
  for (const auto& [lane, feed] : feeds_) {
    if (!has_unread(lane, feed)) continue;
    if (lane == attempt_.probed_lane) {
      can_probe = feed.next() - feed.done() < screen_.probe_depth();
    } else if (!screen_.holds(lane)) {
      others_have_unread = true;
    }
  }
  using enum RejectionScreen::Verdict;
  switch (screen_.decide(has_in_flight, others_have_unread || can_probe, now)) {
    case wait:
      attempt_.is_idle = screen_.is_stalled() && !has_in_flight;
      attempt_.is_probes_turn = attempt_.is_idle && can_probe && !others_have_unread;
      // A paused sink reads no record that could settle the verdict.
      if (state_ == State::paused && !has_in_flight) drop_target();
      wait_until(screen_.deadline(now));
      break;
    case resend: drop_target(); break;
    case stall: fail(screen_.stall_reason(), now); break;
  }
}

std::optional<SinkCore::Action> SinkCore::next_commit(Instant now) {
  if (committing_) return std::nullopt;
  Commit commit;
  for (const auto& [lane, feed] : feeds_) {
    if (feed.wants_commit()) commit.offsets.push_back({lane, feed.to_commit(), feed.rewind()});
  }
  if (commit.offsets.empty()) return std::nullopt;
  if (now < commit_at_) {
    wait_until(commit_at_);
    return std::nullopt;
  }
  committing_ = true;
  return commit;
}

// A dead letter names the rejected parts, so it waits until all parts of its record are answered.
// The dead letters of a lane keep their order.
std::optional<SinkCore::Action> SinkCore::next_burial() {
  std::bitset<cluster::lane_count> waiting;
  for (auto each = burials_.begin(); each != burials_.end(); ++each) {
    const SinkPlace place = each->place;
    if (waiting.test(place.lane)) continue;
    const auto feed = feeds_.find(place.lane);
    const bool is_pending = feed != feeds_.end() && feed->second.is_under_way(place.offset);
    if (auto parts = is_pending ? feed->second.bury(place.offset) : PartList{}) {
      Bury bury = std::move(*each);
      bury.parts = std::move(*parts);
      burials_.erase(each);
      return bury;
    }
    waiting.set(place.lane);
  }
  return std::nullopt;
}

std::optional<SinkCore::Action> SinkCore::next_of_target(Instant now) {
  if (!open_) {
    if (now < retry_at_) {
      wait_until(retry_at_);
      return std::nullopt;
    }
    open_ = has_news_ = true;  // It wants to know the lanes.
    moved_at_ = now;
    choose_batches();
    ++counters_.targets;
    return Open{batches_};
  }
  if (!ready_ || !has_room()) return std::nullopt;
  return next_read(now);
}

// The next refusal concerns half as many.
void SinkCore::choose_batches() {
  batches_.single = wants_single();
  if (!batches_.single && suspects_.take_batch_fault() && batches_.halvings < halvings_max)
    ++batches_.halvings;
}

void SinkCore::end_turn_if_due(Instant now) {
  if (screen_.is_stalled()) return;
  Instant end = suspects_.turn_ends_at(feeds_);
  if (end == Instant::never()) return;
  // Held records get some time for their verdict. Otherwise they are sent again in a later turn.
  if (screen_.is_active()) end = end + SuspectLanes::single_turn;
  if (now < end) return wait_until(end);
  if (awaits_response(feeds_) || !burials_.empty()) return suspects_.begin_draining();
  suspects_.pass_turn();
}

std::uint64_t SinkCore::read_end(LaneId lane, const SinkFeed& feed, Instant now) const {
  if (!feed.has_more() || lanes_.unclaimed.test(lane) || !has_room(feed)) return 0;
  const bool is_probed = screen_.is_stalled() && lane == attempt_.probed_lane;
  if (!(is_probed ? attempt_.is_probes_turn : screen_.allows_reading(lane, now))) return 0;
  if (!batches_.single) return suspects_.contains(lane) ? 0 : feed.end();
  if (suspects_.must_wait(lane, feed)) return 0;
  // The screen needs a record of each lane, to learn whether the target accepts any.
  if (screen_.is_active()) return feed.awaits_response() ? 0 : feed.next() + 1;
  if (!suspects_.contains(lane)) return 0;
  return settings_.is_atomic ? suspects_.transaction_end(lane, feed) : feed.done() + 1;
}

// The lanes take turns.
std::optional<SinkCore::Action> SinkCore::next_read(Instant now) {
  auto feed = feeds_.upper_bound(lanes_.last_read);
  for (std::size_t looked = 0; looked < feeds_.size(); ++looked, ++feed) {
    if (feed == feeds_.end()) feed = feeds_.begin();
    const std::uint64_t end = read_end(feed->first, feed->second, now);
    if (end <= feed->second.next()) continue;
    lanes_.last_read = feed->first;
    return Read{feed->first, feed->second.next(), end};
  }
  return std::nullopt;
}

}  // namespace naru::broker
