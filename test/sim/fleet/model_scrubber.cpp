// test/sim/fleet/model_scrubber.cpp
#include "test/sim/fleet/model_scrubber.hpp"

namespace naru::test {

// Every simulated member holds lanes, so none has the routine scrubs of a witness.
ModelScrubber::ModelScrubber(Server& server, Rng rng)
    : server_(server),
      world_(server.world),
      node_(*server.node()),
      rng_(rng),
      schedule_(calendar_time(), false),
      ticked_at_(world_.wall()),
      progressed_at_(ticked_at_) {}

Instant ModelScrubber::calendar_time() const { return Instant{Millis{world_.wall()}}; }

void ModelScrubber::tick(bool may_drop_journal) {
  ticked_at_ = world_.wall();
  const std::uint64_t pending = node_.erasures().pending();
  if (pending == 0) progressed_at_ = ticked_at_;
  if (stage_ == Stage::idle) {
    const auto due = schedule_.tick(calendar_time(), pending, node_.horizon().is_held());
    if (due == broker::ScrubSchedule::Due::for_erasures) begin();
  } else if (stage_ == Stage::purging && *is_purged_) {
    stage_ = Stage::rewriting;
    rewrite_began_ = calendar_time();
    rewritten_at_ = ticked_at_ + rng_.below(rng_.chance(0.3) ? 10 * minute_ms : 2'000);
  } else if (stage_ == Stage::rewriting && ticked_at_ >= rewritten_at_ && may_drop_journal) {
    stage_ = Stage::finishing;
    if (const Result<void> rewritten = rewrite(); !rewritten) end(rewritten);
  } else if (stage_ == Stage::finishing) {
    if (node_.horizon().is_held()) return end(Error{Errc::busy, "a lane keeps the journal"});
    end(node_.erasures().finish(server_.disk, serial_, std::atomic<bool>{false}));
  }
}

void ModelScrubber::begin() {
  world_.trace(server_.name, " begins a scrub");
  stage_ = Stage::purging;
  serial_ = node_.erasures().pending();
  purge_began_ = world_.now();
  is_purged_ = std::make_shared<bool>(node_.replication() == nullptr);
  if (!*is_purged_) node_.replication()->core().purge_logs([done = is_purged_] { *done = true; });
}

Result<void> ModelScrubber::rewrite() {
  if (auto drained = node_.rows().drain(); !drained) return drained;
  node_.drop_journal();
  storage::Batch blanks;
  for (auto rows = server_.disk.scan(storage::Family::stream, {}, {}); rows->valid();
       rows->next()) {
    if (const auto row = node_.erasures().replacement(rows->key(), rows->value()))
      blanks.put(storage::Family::stream, rows->key(), *row);
  }
  world_.count("rows scrubbed", blanks.count());
  return server_.disk.commit(blanks, storage::Durability::synced);
}

void ModelScrubber::end(const Result<void>& result) {
  stage_ = Stage::idle;
  world_.trace(server_.name, " ends a scrub: ", result ? "done" : result.error().text);
  if (!result) return schedule_.on_failed(calendar_time());
  world_.count("scrubs");
  progressed_at_ = ticked_at_;
  schedule_.on_scrubbed(calendar_time(), calendar_time() - rewrite_began_);
  node_.request_commit();  // The commit deletes the finished erasures.
}

// The replicas wait a few seconds for a follower before they cut their logs.
bool ModelScrubber::is_busy() const {
  return stage_ == Stage::purging && !*is_purged_ && world_.now() < purge_began_ + Seconds{5};
}

WallMillis ModelScrubber::next_event() const {
  if (stage_ == Stage::idle && node_.erasures().pending() == 0) return no_event;
  const WallMillis pause =
      std::clamp<WallMillis>((ticked_at_ - progressed_at_) / 2, 1'000, hour_ms);
  return std::max(ticked_at_ + pause, rewritten_at_);
}

}  // namespace naru::test
