// broker/app/store/journal_keeper.hpp
//
// JournalKeeper gives back the disk that delivered messages take. Tables below the floor, which is
// the oldest entry that anybody needs, go as a whole. One message for a device that sleeps keeps
// the floor down for days, so the tables above it are swept.
//
// Edge: asks the shards, and writes to the store. Lives on the housekeeper's thread. Owned by Node;
// must outlive the shards' threads. What fails is logged, and tried again with the next trim.
// Bounded by: 100 ms and one table for each call of sweep().
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <vector>

#include "broker/app/store/node_store.hpp"
#include "broker/shard/loop/shard.hpp"
#include "storage/base/rate_limit.hpp"

namespace naru::broker {

class JournalKeeper {
 public:
  JournalKeeper(const Clock& clock, NodeStore& store,
                const std::vector<std::unique_ptr<Shard>>& shards)
      : clock_(clock), store_(store), shards_(shards) {}

  // Drops tables and begins a sweep. That leaves out the young ones, which the floor is likely to
  // pass soon, unless the disk is `pressed`.
  void trim(bool pressed);
  // Goes on with it.
  void sweep();
  // Returns the start of the last complete sweep.
  Instant swept_through() const { return swept_through_; }
  // In a replicated cluster the replicas need all that the shards do, and are asked instead.
  using Ask = std::function<void(std::function<void(LaneShard::JournalNeed)>)>;
  void ask_instead(Ask ask) { ask_instead_ = std::move(ask); }

 private:
  void ask_shards();
  void log_not_trimmed(const Error& error);

  const Clock& clock_;
  NodeStore& store_;
  const std::vector<std::unique_ptr<Shard>>& shards_;
  Ask ask_instead_;
  RateLimit failure_lines_{Seconds{600}};
  // Journal numbers as they were a trim ago, so that the cursors they rest on have long been
  // synced.
  std::uint64_t floor_ = 0, committed_ = 0;
  std::atomic<std::uint64_t> next_floor_{0}, next_committed_{0};
  Bytes sweep_from_, sweep_to_;  // From nothing: no sweep is under way.
  Instant sweep_began_at_{}, swept_through_{};
};

}  // namespace naru::broker
