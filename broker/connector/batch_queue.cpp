// broker/connector/batch_queue.cpp
#include "broker/connector/batch_queue.hpp"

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
  due_at_ = ready_.empty() ? due_at : std::min(due_at_, due_at);
  ready_bytes_ += item.data.size();
  ready_.push_back(std::move(item));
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

Instant BatchQueue::deadline() const {
  if (is_in_flight_) return Instant::never();
  if (!retries_.empty()) return retry_at_;
  if (ready_.empty()) return Instant::never();
  return ready_.size() >= limits_.records || ready_bytes_ >= limits_.bytes ? Instant{} : due_at_;
}

std::vector<BatchItem> BatchQueue::next(Instant now) {
  std::vector<BatchItem> batch;
  if (now < deadline()) return batch;
  is_in_flight_ = true;
  if (!retries_.empty()) {
    batch = std::move(retries_.back());
    retries_.pop_back();
    return batch;
  }
  std::size_t count = 0;
  std::uint64_t bytes = 0;
  for (const BatchItem& item : ready_) {
    if (count == limits_.records || (count != 0 && bytes + item.data.size() > limits_.bytes)) break;
    bytes += item.data.size();
    ++count;
  }
  batch.reserve(count);
  for (; count != 0; --count, ready_.pop_front()) batch.push_back(std::move(ready_.front()));
  ready_bytes_ -= bytes;
  if (now < due_at_) due_at_ = now + limits_.wait;  // The rest has only just arrived.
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
  }
  if (!batch.empty()) back_off_.reset();
  for (const BatchItem& item : batch) release_key(item.key_hash, now);
  if (!pending.empty()) schedule_retry(std::move(pending), attempt, now);
  return batch;
}

void BatchQueue::schedule_retry(std::vector<BatchItem> batch, const BatchAttempt& attempt,
                                Instant now) {
  retry_at_ = now;
  if (attempt.is_rejected) {
    const auto middle = batch.begin() + std::ssize(batch) / 2;
    retries_.emplace_back(std::make_move_iterator(middle), std::make_move_iterator(batch.end()));
    batch.erase(middle, batch.end());
  } else if (!attempt.error.empty()) {
    const Duration asked = std::min<Duration>(attempt.retry_after, retry_after_max);
    retry_at_ = now + std::max(asked, back_off_.next(rng_));
  }
  retries_.push_back(std::move(batch));
}

}  // namespace naru::broker
