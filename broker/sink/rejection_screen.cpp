// broker/sink/rejection_screen.cpp
#include "broker/sink/rejection_screen.hpp"

#include <algorithm>
#include <utility>

namespace naru::broker {

void RejectionScreen::hold(SinkRejection rejection, const SinkParcel& parcel, Instant now) {
  if (held_.records.empty()) held_.since = now;
  held_.lanes.set(rejection.place.lane);
  const SinkRejection& held = held_.records.emplace_back(std::move(rejection));
  if (held.refusal != Refusal::unfit) return;

  constexpr Seconds odd_keys_lifetime{600};
  if (now >= forget_odd_keys_at_ || odd_keys_.size() >= keys_max) odd_keys_.clear();
  forget_odd_keys_at_ = now + odd_keys_lifetime;
  const std::uint64_t key = parcel.key_hash;
  if (parcel.received_at <= excused_until_ && excused_keys_.contains(key)) odd_keys_[key] = false;
  const auto odd = odd_keys_.find(key);
  const bool is_new = odd == odd_keys_.end();
  if (!is_new && !odd->second) return;  // It has only bad records, whatever the target's state.

  if (is_new) held_.new_keys.insert(key);
  const bool is_first =
      evidence_.rejected_keys.size() < keys_max && evidence_.rejected_keys.insert(key).second;
  if (is_first && is_new) ++evidence_.new_keys;
  ++evidence_.rejected_records;
  evidence_.oldest_rejected = std::min(evidence_.oldest_rejected, parcel.received_at);
  evidence_.reason = held.text;
}

void RejectionScreen::on_accepted(const SinkParcel& parcel) {
  if (const auto odd = odd_keys_.find(parcel.key_hash); odd != odd_keys_.end()) odd->second = true;
  if (parcel.received_at < evidence_.oldest_rejected) return;
  if (evidence_.accepted_keys.size() < keys_max) evidence_.accepted_keys.insert(parcel.key_hash);
  ++evidence_.accepted_records;
  evidence_.newest_accepted = std::max(evidence_.newest_accepted, parcel.received_at);
  if (!is_active() && target_works()) evidence_ = {};
}

bool RejectionScreen::target_works() const {
  // Every lane has had its turn without a rejection, so the rejected records have expired or moved.
  if (held_.records.empty() && evidence_.accepted_records > std::uint64_t{2} * cluster::lane_count)
    return true;
  return evidence_.accepted_keys.size() * rejected_per_accepted > evidence_.rejected_keys.size();
}

bool RejectionScreen::rejects_many_keys() const {
  return evidence_.new_keys >= many_keys || (evidence_.rejected_keys.size() >= many_keys &&
                                             evidence_.rejected_records > mixed_records_max);
}

RejectionScreen::Verdict RejectionScreen::decide(OtherLanes others, Instant now) {
  if (!is_active()) return Verdict::wait;
  const Verdict verdict =
      is_probing() ? decide_while_probing(others, now) : decide_while_sending(others, now);
  if (verdict == Verdict::bury) remember_odd_keys();
  if (verdict == Verdict::stall) {
    phase_ = Phase::stalled;
    evidence_.accepted_records = 0;
  }
  return verdict;
}

RejectionScreen::Verdict RejectionScreen::decide_while_sending(OtherLanes others, Instant now) {
  if (target_works()) {
    evidence_ = {};
    return Verdict::bury;
  }
  if (held_.new_keys.empty() && !rejects_many_keys()) return Verdict::bury;
  if (now < held_.since + hold_min) return Verdict::wait;
  if (rejects_many_keys()) return Verdict::stall;
  if (others.have_unread && others.are_starved && !others.have_in_flight) {
    phase_ = Phase::probing;
    return Verdict::resend;
  }
  const bool expects_more = others.have_in_flight || others.have_unread;
  return expects_more && now < held_.since + hold_max ? Verdict::wait : Verdict::bury;
}

RejectionScreen::Verdict RejectionScreen::decide_while_probing(OtherLanes others, Instant now) {
  const bool is_holding = !held_.records.empty();
  const bool works = target_works();
  const bool is_overdue = is_holding && now >= held_.since + hold_max;
  const bool will_read = !works && others.have_unread && !others.are_starved;
  if ((others.have_in_flight || will_read) && !is_overdue) return Verdict::wait;
  if (works || !is_holding) {
    excused_keys_ = held_.new_keys;
    excused_until_ = evidence_.newest_accepted;
    evidence_ = {};
  } else if (rejects_many_keys()) {
    return Verdict::stall;
  }
  const bool was_stalled = std::exchange(phase_, Phase::sending) == Phase::stalled;
  return was_stalled && is_holding ? Verdict::resend : Verdict::bury;
}

void RejectionScreen::remember_odd_keys() {
  for (const std::uint64_t key : held_.new_keys) odd_keys_.try_emplace(key, false);
}

std::vector<SinkRejection> RejectionScreen::release() { return std::exchange(held_, {}).records; }

Instant RejectionScreen::deadline(Instant now) const {
  if (held_.records.empty()) return Instant::never();
  return held_.since + (now < held_.since + hold_min ? hold_min : hold_max);
}

Bytes RejectionScreen::stall_reason() const {
  return "the target rejects nearly all records, of at least " +
         std::to_string(evidence_.rejected_keys.size()) + " keys: " + evidence_.reason +
         "; repair the target, or set 'refused_record always_dead_letter' if the records are bad";
}

}  // namespace naru::broker
