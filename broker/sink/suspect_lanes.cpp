// broker/sink/suspect_lanes.cpp
#include "broker/sink/suspect_lanes.hpp"

#include <algorithm>

namespace naru::broker {

void SuspectLanes::add(SinkPlace place) {
  have_turn_ = true;
  Lane& lane = lanes_[place.lane];
  lane.last = std::max(lane.last, place.offset);
}

void SuspectLanes::on_batch_rejected(SinkPlace place) {
  turn_began_.reset();
  add(place);
  is_batch_at_fault_ = true;
}

void SuspectLanes::on_stuck(SinkPlace place, BytesView why) {
  is_batch_at_fault_ = false;
  has_turn_failed_ = true;
  if (!have_turn()) turn_began_.reset();
  add(place);
  lanes_[place.lane].stuck_at = place.offset;
  lanes_[place.lane].stuck_number = ++stuck_count_;
  stuck_reason_ = why;
}

void SuspectLanes::on_dead_letter(LaneId lane, Instant now) {
  const auto [last, is_first] = last_dead_letter_.try_emplace(lane, now);
  if (!is_first && now - last->second < odd_lifetime) lanes_[lane].is_odd = true;
  last->second = now;
  is_batch_at_fault_ = false;
}

void SuspectLanes::prune(const Feeds& feeds, Instant now) {
  for (auto& [id, lane] : lanes_) {
    if (lane.is_odd && now - last_dead_letter_.at(id) >= odd_lifetime) lane.is_odd = false;
  }
  std::erase_if(lanes_, [&](const auto& entry) {
    const auto& [id, lane] = entry;
    const auto feed = feeds.find(id);
    return feed == feeds.end() || (!lane.is_odd && feed->second.done() > lane.last);
  });
  is_draining_ = false;
  choose_retried(feeds);
}

void SuspectLanes::choose_retried(const Feeds& feeds) {
  retried_.reset();
  for (const auto& [id, lane] : lanes_) {
    const SinkFeed& feed = feeds.at(id);
    if (feed.behind() == 0) continue;
    if (feed.done() != lane.stuck_at) {
      if (!lane.is_odd) return retried_.reset();
    } else if (!retried_ || lane.stuck_number < lanes_.at(*retried_).stuck_number) {
      retried_ = id;
    }
  }
}

bool SuspectLanes::must_wait(LaneId lane, const SinkFeed& feed) const {
  const auto suspect = lanes_.find(lane);
  return suspect != lanes_.end() && feed.done() == suspect->second.stuck_at && retried_ != lane;
}

Instant SuspectLanes::turn_ends_at(const Feeds& feeds) const {
  if (lanes_.empty() || !turn_began_) return Instant::never();
  bool others_wait = false, suspects_wait = false, are_all_stuck = true;
  for (const auto& [id, feed] : feeds) {
    if (feed.behind() == 0) continue;
    const auto lane = lanes_.find(id);
    if (lane == lanes_.end()) {
      others_wait = true;
    } else {
      suspects_wait = true;
      are_all_stuck = are_all_stuck && feed.done() == lane->second.stuck_at;
    }
  }
  if (!(have_turn_ ? others_wait : suspects_wait)) return Instant::never();
  if (!have_turn_) return *turn_began_ + (are_all_stuck ? batch_turn_while_stuck : batch_turn);
  return suspects_wait && !has_turn_failed_ ? *turn_began_ + single_turn : *turn_began_;
}

void SuspectLanes::pass_turn() {
  have_turn_ = !have_turn_;

  turn_began_.reset();
}

std::uint64_t SuspectLanes::transaction_end(LaneId lane, const SinkFeed& feed) const {
  // Each rejected record can abort the transaction, and the turn cannot end meanwhile.
  constexpr std::uint64_t odd_records_max = 16;
  const Lane& suspect = lanes_.at(lane);
  return std::min(feed.end(), suspect.is_odd ? feed.done() + odd_records_max : suspect.last + 1);
}

std::optional<BytesView> SuspectLanes::stuck_reason(const Feeds& feeds) const {
  for (const auto& [id, lane] : lanes_) {
    if (lane.stuck_at == 0) continue;
    const auto feed = feeds.find(id);
    if (feed != feeds.end() && feed->second.done() <= lane.stuck_at) return stuck_reason_;
  }
  return std::nullopt;
}

}  // namespace naru::broker
