// broker/sink/batch_queue.cpp
#include "broker/sink/batch_queue.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace naru::broker {

void BatchQueue::add(BatchItem item, Instant now) {
  if (limits_.one_per_key) {
    const auto [entry, is_first] = blocked_.try_emplace(item.key_hash);
    if (!is_first) return entry->second.push_back(std::move(item));
  }
  make_ready(std::move(item), now + limits_.wait);
}

void BatchQueue::make_ready(BatchItem item, Instant due_at) {
  Track& track = tracks_[odd_keys_.contains(order_key(item)) ? odd : usual];
  track.due_at = track.ready.empty() ? due_at : std::min(track.due_at, due_at);
  track.ready_bytes += item.data.size();
  track.ready.push_back(std::move(item));
}

void BatchQueue::release_key(std::uint64_t key_hash, Instant now) {
  const auto entry = blocked_.find(key_hash);
  if (entry == blocked_.end()) return;
  if (entry->second.empty()) {
    blocked_.erase(entry);
    return;
  }
  make_ready(std::move(entry->second.front()), now);
  entry->second.pop_front();
}

void BatchQueue::set_key_aside(std::uint64_t key, Instant now) {
  constexpr std::size_t odd_keys_max = 1024;
  constexpr Seconds odd_keys_lifetime{600};
  forget_odd_keys_at_ = now + odd_keys_lifetime;
  if (odd_keys_.size() == odd_keys_max || !odd_keys_.insert(key).second) return;
  const auto move_items = [&](auto& items) {
    const auto has_key = [&](const BatchItem& item) { return order_key(item) == key; };
    std::uint64_t bytes = 0;
    for (BatchItem& item : items) {
      if (!has_key(item)) continue;
      bytes += item.data.size();
      make_ready(std::move(item), now);
    }
    std::erase_if(items, has_key);  // A move leaves the key as it was.
    return bytes;
  };
  // These halves have not been sent yet, so no retry changes.
  Track& track = tracks_[usual];
  std::for_each(track.retries.rbegin(), track.retries.rend(), move_items);
  std::erase_if(track.retries, [](const auto& half) { return half.empty(); });
  track.ready_bytes -= move_items(track.ready);
}

void BatchQueue::flush(Instant now) {
  for (Track& track : tracks_) track.due_at = std::min(track.due_at, now);
}

Instant BatchQueue::deadline() const {
  if (is_in_flight_) return Instant::never();
  return retry_at_.value_or(std::min(deadline_of(tracks_[usual]), deadline_of(tracks_[odd])));
}

Instant BatchQueue::deadline_of(const Track& track) const {
  if (!track.retries.empty()) return Instant{};
  if (track.ready.empty()) return Instant::never();
  return track.ready.size() >= limits_.records || track.ready_bytes >= limits_.bytes ? Instant{}
                                                                                     : track.due_at;
}

std::vector<BatchItem> BatchQueue::next(Instant now) {
  std::vector<BatchItem> batch;
  if (now < deadline()) return batch;
  is_in_flight_ = true;
  const std::size_t other = current_ == usual ? odd : usual;
  if (!retry_at_ && now >= deadline_of(tracks_[other])) current_ = other;
  retry_at_.reset();
  Track& track = tracks_[current_];
  if (!track.retries.empty()) {
    batch = std::move(track.retries.back());
    track.retries.pop_back();
    return batch;
  }
  std::size_t count = 0;
  std::uint64_t bytes = 0;
  for (const BatchItem& item : track.ready) {
    if (count == limits_.records || (count != 0 && bytes + item.data.size() > limits_.bytes)) break;
    bytes += item.data.size();
    ++count;
  }
  batch.reserve(count);
  for (; count != 0; --count, track.ready.pop_front())
    batch.push_back(std::move(track.ready.front()));
  track.ready_bytes -= bytes;
  if (now < track.due_at) track.due_at = now + limits_.wait;  // The rest has only just arrived.
  return batch;
}

std::vector<BatchItem> BatchQueue::on_attempt(std::vector<BatchItem> batch,
                                              const BatchAttempt& attempt, Instant now) {
  is_in_flight_ = false;
  const auto is_pending = [](const BatchItem& item) {
    return item.fate == BatchItem::Fate::pending;
  };
  std::vector<BatchItem> pending;
  for (BatchItem& item : batch) {
    if (is_pending(item)) pending.push_back(std::move(item));
  }
  std::erase_if(batch, is_pending);  // A move leaves the fate as it was.
  if (attempt.is_rejected && pending.size() == 1) {
    batch.emplace_back(std::move(pending.front())).reject(attempt.error);
    pending.clear();
    set_key_aside(order_key(batch.back()), now);
  }
  if (!batch.empty()) {
    back_off_.reset();
    throttle_.on_accepted();
  }
  for (const BatchItem& item : batch) release_key(item.key_hash, now);
  if (!pending.empty()) schedule_retry(std::move(pending), attempt, now);
  if (now >= forget_odd_keys_at_ && deadline_of(tracks_[odd]) == Instant::never())
    odd_keys_.clear();
  return batch;
}

void BatchQueue::schedule_retry(std::vector<BatchItem> batch, const BatchAttempt& attempt,
                                Instant now) {
  Track& track = tracks_[current_];
  if (attempt.is_rejected) {
    const auto middle = batch.begin() + std::ssize(batch) / 2;
    track.retries.emplace_back(std::make_move_iterator(middle),
                               std::make_move_iterator(batch.end()));
    batch.erase(middle, batch.end());
  } else if (!attempt.error.empty()) {
    Duration asked = std::min<Duration>(attempt.retry_after, retry_after_max);
    if (attempt.is_throttled && asked == Duration{0}) asked = throttle_.on_refused(now);
    retry_at_ = now + std::max(asked, back_off_.next(rng_));
  }
  track.retries.push_back(std::move(batch));
}

}  // namespace naru::broker
