// broker/app/store/scrubber.cpp
#include "broker/app/store/scrubber.hpp"

#include <utility>

#include "storage/base/log.hpp"

namespace naru::broker {
namespace {

bool holds_no_lanes(const storage::KvStore& store) {
  return !store.scan(storage::Family::stream, {}, {})->valid() &&
         !store.scan(storage::Family::session, {}, {})->valid();
}

}  // namespace

Scrubber::Scrubber(const Clock& clock, NodeStore& store, bool is_in_cluster, PurgeLogs purge_logs)
    : clock_(clock),
      store_(store),
      purge_logs_(std::move(purge_logs)),
      schedule_(clock.now(), is_in_cluster) {}

// A scrub that has begun takes as long as the store needs, so only the wait before it counts.
void Scrubber::check_wait() {
  if (store_.erasures.index.pending() == 0) {
    waiting_since_ = clock_.now();
    store_.erasures.is_scrub_overdue = false;
  } else if (!is_rewriting_ &&
             clock_.now() - waiting_since_.load() >
                 ScrubSchedule::pause_max + ScrubSchedule::retry &&
             !store_.erasures.is_scrub_overdue.exchange(true)) {
    log(Severity::warning, "store_not_scrubbed",
        {{"reason", "no scrub has succeeded for over an hour; lane moves and refills delay it"}});
  }
}

void Scrubber::tick() {
  check_wait();
  if (job_.is_running()) return;
  const std::uint64_t serial = store_.erasures.index.pending();
  using enum ScrubSchedule::Due;
  const ScrubSchedule::Due due = schedule_.tick(clock_.now(), serial, store_.horizon.is_held());
  if (due == for_erasures || (due == if_without_lanes && holds_no_lanes(*store_.kv)))
    job_.start([this, serial] { scrub_and_log(serial); });
}

Result<void> Scrubber::scrub(std::uint64_t serial) {
  if (auto drained = store_.rows->drain(); !drained) return drained;
  if (auto rewritten = store_.kv->scrub(job_.is_cancelled); !rewritten) return rewritten;
  if (store_.horizon.is_held()) return Error{Errc::busy, "a lane move keeps the journal's entries"};
  return store_.erasures.index.finish(*store_.kv, serial, job_.is_cancelled);
}

void Scrubber::scrub_and_log(std::uint64_t serial) {
  if (purge_logs_) {
    const auto purged = std::make_shared<std::promise<void>>();
    const std::future<void> waiting = purged->get_future();
    purge_logs_([purged] { purged->set_value(); });
    while (waiting.wait_for(Millis{50}) != std::future_status::ready) {
      if (job_.is_cancelled) return;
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
    return schedule_.on_failed(clock_.now());
  }
  if (serial != 0) {
    store_.clock_keeper.request_commit();  // The commit deletes the finished erasures.
    log(Severity::notice, "store_scrubbed",
        {{"took_ms", std::chrono::duration_cast<Millis>(took).count()},
         {"more_pending", store_.erasures.index.pending() != 0 ? "true" : "false"}});
  }
  schedule_.on_scrubbed(clock_.now(), took);
}

}  // namespace naru::broker
