// test/sim/fleet/model_scrubber.hpp
//
// ModelScrubber takes a simulated node through the steps of broker/app/store/scrubber.cpp. The
// schedule, the purge of the Raft logs and the ErasureIndex are the real ones. A commit of the rows
// that the index's filter replaces stands in for RocksDB's compaction.
//
// One for each run of a node, which must outlive it.
#pragma once

#include "broker/fleet/erasure/scrub_schedule.hpp"
#include "test/sim/fleet/world.hpp"

namespace naru::test {

class ModelScrubber {
 public:
  ModelScrubber(Server& server, Rng rng);

  // `may_drop_journal` is false while the loss of journal entries could duplicate a message.
  void tick(bool may_drop_journal);
  bool is_busy() const;
  WallMillis next_event() const;

 private:
  enum class Stage : std::uint8_t { idle, purging, rewriting, finishing };

  void begin();
  Result<void> rewrite();
  void end(const Result<void>& result);
  Instant calendar_time() const;  // Unlike World::now(), it includes the skipped time.

  Server& server_;
  World& world_;
  SimNode& node_;
  Rng rng_;
  broker::ScrubSchedule schedule_;
  Stage stage_ = Stage::idle;
  std::uint64_t serial_ = 0;         // Of the scrub in progress.
  std::shared_ptr<bool> is_purged_;  // Set by the node's replicas.
  Instant purge_began_, rewrite_began_;
  WallMillis rewritten_at_ = 0;
  // Ticks become rarer while a scrub cannot proceed, so that a long fault is skipped.
  WallMillis ticked_at_ = 0, progressed_at_ = 0;
};

}  // namespace naru::test
