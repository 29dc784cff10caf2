// broker/app/store/scrubber.cpp
#include "broker/app/store/scrubber.hpp"

#include <algorithm>
#include <utility>

#include "storage/base/log.hpp"

namespace naru::broker {
namespace {

constexpr Seconds scrub_pause_max{3'600}, scrub_retry{60};

bool holds_no_lanes(const storage::KvStore& store) {
  return !store.scan(storage::Family::stream, {}, {})->valid() &&
         !store.scan(storage::Family::session, {}, {})->valid();
}

}  // namespace

Scrubber::Scrubber(const Clock& clock, NodeStore& store, bool is_in_cluster, PurgeLogs purge_logs)
    : clock_(clock),
      store_(store),
      purge_logs_(std::move(purge_logs)),
      paused_until_(clock.now()),
      routine_at_(is_in_cluster ? clock.now() + scrub_retry : Instant::never()) {}

// A scrub that has begun takes as long as the store needs, so only the wait before it counts.
void Scrubber::check_wait() {
  if (store_.erasures.index.pending() == 0) {
    waiting_since_ = clock_.now();
    store_.erasures.is_scrub_overdue = false;
  } else if (!is_rewriting_ &&
             clock_.now() - waiting_since_.load() > scrub_pause_max + scrub_retry &&
             !store_.erasures.is_scrub_overdue.exchange(true)) {
    log(Severity::warning, "store_not_scrubbed",
        {{"reason", "no scrub has succeeded for over an hour; lane moves and refills delay it"}});
  }
}

void Scrubber::tick() {
  check_wait();
  if (job_.is_running()) return;
  const std::uint64_t serial = store_.erasures.index.pending();
  if (!is_due(serial)) return;
  unsettled_ticks_ = 0;
  job_.start([this, serial] { paused_until_ = scrub_and_log(serial); });
}

bool Scrubber::is_due(std::uint64_t serial) {
  constexpr unsigned unsettled_ticks_max = 30;
  const bool is_settled = std::exchange(last_serial_, serial) == serial;
  // While a lane arrives, the journal would keep all its entries.
  if (clock_.now() < paused_until_ || store_.horizon.is_held()) return false;
  if (serial != 0) return is_settled || ++unsettled_ticks_ > unsettled_ticks_max;
  // A witness or a drained node stores no erasure, but has logs, retained messages or old files.
  if (clock_.now() < routine_at_) return false;
  routine_at_ = clock_.now() + scrub_pause_max;
  return holds_no_lanes(*store_.kv);
}

Result<void> Scrubber::scrub(std::uint64_t serial) {
  if (auto drained = store_.rows->drain(); !drained) return drained;
  if (auto rewritten = store_.kv->scrub(job_.is_cancelled); !rewritten) return rewritten;
  if (store_.horizon.is_held()) return Error{Errc::busy, "a lane move keeps the journal's entries"};
  return store_.erasures.index.finish(*store_.kv, serial, job_.is_cancelled);
}

Instant Scrubber::scrub_and_log(std::uint64_t serial) {
  constexpr int pause_over_work = 10;
  if (purge_logs_) {
    const auto purged = std::make_shared<std::promise<void>>();
    const std::future<void> waiting = purged->get_future();
    purge_logs_([purged] { purged->set_value(); });
    while (waiting.wait_for(Millis{50}) != std::future_status::ready) {
      if (job_.is_cancelled) return Instant::never();
    }
  }
  const Instant start = clock_.now();
  is_rewriting_ = true;
  const Result<void> done = scrub(serial);
  if (done) waiting_since_ = clock_.now();
  is_rewriting_ = false;
  if (done || done.error().code != Errc::busy)
    store_.erasures.is_scrub_overdue = !done && serial != 0;
  const Duration took = clock_.now() - start;
  if (!done) {
    if (!job_.is_cancelled)
      log(Severity::warning, "store_not_scrubbed", {{"reason", done.error().text}});
    return clock_.now() + scrub_retry;
  }
  if (serial != 0) {
    store_.time_write.is_needed = true;  // Causes a commit, which deletes the finished erasures.
    log(Severity::notice, "store_scrubbed",
        {{"took_ms", std::chrono::duration_cast<Millis>(took).count()},
         {"more_pending", store_.erasures.index.pending() != 0 ? "true" : "false"}});
  }
  return clock_.now() + std::min<Duration>(pause_over_work * took, scrub_pause_max);
}

}  // namespace naru::broker
