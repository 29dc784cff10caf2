// broker/sink/rejection_screen.cpp
#include "broker/sink/rejection_screen.hpp"

#include <algorithm>
#include <bit>
#include <utility>

namespace naru::broker {

void RejectionScreen::hold(SinkRejection rejection, WallMillis received_at, Instant now,
                           std::deque<SinkRejection>& burials) {
  const SinkPlace place = rejection.place;
  if (held_.empty()) waits_since_ = now;
  rejected_at_ = now;
  const bool is_bad = rejection.refusal != Refusal::unfit ||
                      last_accepted_.at(place.lane) == place.offset ||
                      resent_.erase({place.lane, place.offset}) != 0;
  if (!is_bad) reason_ = rejection.text;
  held_[place.lane].push_back({std::move(rejection), received_at, now, is_bad});
  release_bad(place.lane, burials);
}

void RejectionScreen::on_accepted(SinkPlace place, WallMillis received_at, Instant now,
                                  std::deque<SinkRejection>& burials) {
  last_accepted_.at(place.lane) = place.offset;
  if (!stall_) waits_since_ = now;
  if (stall_ && received_at >= stall_->oldest_rejected) wants_resend_ = true;
  for (auto next = held_.begin(); next != held_.end();) {
    auto& [lane, records] = *next++;  // release_bad() can erase the entry.
    for (Held& each : records) {
      const bool is_passed = lane == place.lane && each.rejection.place.offset <= place.offset;
      if (each.is_bad) continue;
      if (!is_passed && received_at < each.received_at) break;
      const bool is_fresh = !stall_ && now < each.rejected_at + fresh_for;
      each.is_bad = is_passed || is_fresh;
      each.is_outdone = !each.is_bad;
      wants_resend_ = wants_resend_ || each.is_outdone || is_stalled();
    }
    release_bad(lane, burials);
  }
}

void RejectionScreen::release_bad(LaneId lane, std::deque<SinkRejection>& burials) {
  std::deque<Held>& records = held_.at(lane);
  for (; !records.empty() && records.front().is_bad; records.pop_front())
    burials.push_back(std::move(records.front().rejection));
  if (records.empty()) held_.erase(lane);
  if (!is_active()) wants_resend_ = false;
}

RejectionScreen::Verdict RejectionScreen::decide(bool has_in_flight, bool has_unread, Instant now) {
  if (wants_resend_) return has_in_flight ? Verdict::wait : begin_resend();
  if (!stall_) {
    // A slow response is awaited, but not the rejection of everything that is in flight.
    const Instant limit = waits_since_ + fresh_for;
    const bool is_over = has_in_flight ? rejected_at_ >= limit : now >= limit;
    return is_over && !held_.empty() ? begin_stall() : Verdict::wait;
  }
  const bool is_over = !has_in_flight && !has_unread;
  // Without a held record, the rejected ones have expired or moved to another node.
  if (held_.empty()) return is_over ? begin_resend() : Verdict::wait;
  return is_over || now >= waits_since_ + attempt_max ? begin_stall() : Verdict::wait;
}

RejectionScreen::Verdict RejectionScreen::begin_resend() {
  stall_.reset();
  wants_resend_ = false;
  resent_.clear();
  for (const auto& [lane, records] : held_) {
    for (const Held& each : records) {
      if (each.is_outdone || each.is_bad) resent_.emplace(lane, each.rejection.place.offset);
    }
  }
  return held_.empty() ? Verdict::wait : Verdict::resend;
}

RejectionScreen::Verdict RejectionScreen::begin_stall() {
  stall_ = Stall{UINT64_MAX, stall_ ? stall_->attempts + 1 : 1};
  for (const auto& [lane, records] : held_)
    stall_->oldest_rejected = std::min(stall_->oldest_rejected, records.front().received_at);
  resent_.clear();
  return Verdict::stall;
}

void RejectionScreen::on_target_dropped() {
  held_.clear();
  last_accepted_ = {};
  wants_resend_ = wants_resend_ && is_stalled();
}

Instant RejectionScreen::deadline(Instant now) const {
  const Instant limit = waits_since_ + (stall_ ? attempt_max : fresh_for);
  return held_.empty() || now >= limit ? Instant::never() : limit;
}

bool RejectionScreen::allows_reading(LaneId lane, Instant now) const {
  const auto held = held_.find(lane);
  if (wants_resend_ || held == held_.end()) return !wants_resend_;
  return !stall_ && now < held->second.front().rejected_at + fresh_for;
}

// The depths are 4, 8, 4, 16, 4, 8, 4, 32, and so on. So a long run of bad records is passed in the
// end, while a broken target gets few records on average.
std::uint64_t RejectionScreen::probe_depth() const {
  constexpr int doublings_max = 10;
  if (!stall_ || wants_resend_) return 0;
  return std::uint64_t{4} << std::min(std::countr_zero(stall_->attempts), doublings_max);
}

Bytes RejectionScreen::stall_reason() const {
  return "the target rejects records and has accepted no newer one: " + reason_ +
         "; repair the target, or set 'refused_record always_dead_letter' if the records are bad";
}

}  // namespace naru::broker
