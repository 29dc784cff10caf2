// broker/app/store/store_verifier.cpp
#include "broker/app/store/store_verifier.hpp"

#include <algorithm>
#include <random>

#include "storage/base/log.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {

StoreVerifier::StoreVerifier(const Clock& clock, NodeStore& store, Millis interval)
    : clock_(clock),
      store_(store),
      interval_(interval),
      next_pass_(clock.now() + std::min<Millis>(interval, Seconds{600})) {}

void StoreVerifier::tick() {
  if (job_.is_running()) return;
  const bool has_unplaced_error =
      std::ranges::any_of(store_.damage.confirmed(), [](const auto& each) { return !each.family; });
  const bool is_new_error = !std::exchange(has_searched_, has_unplaced_error) && has_unplaced_error;
  if (store_.damage.take_search_request() || is_new_error) {
    begin_pass({});
  } else if (interval_.count() != 0 && unread_.empty() && clock_.now() >= next_pass_) {
    begin_pass(interval_);
  }
  if (unread_.empty() && store_.damage.empty()) return;
  job_.start([this] {
    read_step();
    store_.damage.check(*store_.kv);
  });
}

void StoreVerifier::begin_pass(Millis duration) {
  constexpr std::uint64_t step_bytes_min = 1 << 20, step_bytes_max = 32 << 20;
  next_pass_ = clock_.now() + interval_;
  std::uint64_t bytes = 0;
  for (const auto& family : store_.kv->family_stats()) bytes += family.bytes;
  // Twice the even rate, because rows are larger than their compressed files.
  const auto steps = static_cast<std::uint64_t>(1 + duration / Seconds{2});
  step_bytes_ = std::clamp(bytes / steps, step_bytes_min, step_bytes_max);
  unread_.clear();
  const std::size_t first = std::random_device{}();
  for (std::size_t n = 0; n < cluster::lane_count; ++n) {
    const Bytes lane =
        storage::lane_prefix(static_cast<std::uint16_t>((first + n) % cluster::lane_count));
    unread_.push_back({storage::Family::stream, lane, storage::end_of_prefix(lane)});
  }
  for (std::size_t n = 0; n < storage::family_count_with_log; ++n) {
    const auto family = static_cast<storage::Family>(n);
    if (family != storage::Family::stream) unread_.push_back({family, {}, {}});
  }
}

// An error ends its range. The store has reported it, and a repair covers the whole range.
void StoreVerifier::read_step() {
  for (std::uint64_t bytes = 0; !unread_.empty(); unread_.pop_front()) {
    Range& range = unread_.front();
    for (const auto rows = store_.kv->scan(range.family, range.from, range.to); rows->valid();
         rows->next()) {
      if (bytes >= step_bytes_ || job_.is_cancelled) return void(range.from = rows->key());
      bytes += rows->key().size() + rows->value().size();
    }
    if (unread_.size() == 1)
      log(Severity::notice, "store_verified", {{"intact", store_.damage.empty()}});
  }
}

}  // namespace naru::broker
