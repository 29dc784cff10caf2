// broker/app/store/scrubber.hpp
//
// Scrubber removes erased bytes from a node's files. A scrub cuts the Raft logs and rewrites the
// whole store, so one scrub serves all erasures that have gathered, and a pause follows it.
//
// Used on the housekeeper's thread. Each scrub has a thread of its own, which the destructor
// cancels.
#pragma once

#include <atomic>
#include <functional>

#include "broker/app/store/background_job.hpp"
#include "broker/app/store/node_store.hpp"

namespace naru::broker {

class Scrubber {
 public:
  // Calls its argument when the applied entries have left the logs. Empty without replication.
  using PurgeLogs = std::function<void(std::function<void()>)>;

  Scrubber(const Clock& clock, NodeStore& store, bool is_in_cluster, PurgeLogs purge_logs);

  // Call once a second.
  void tick();

 private:
  void check_wait();
  bool is_due(std::uint64_t serial);
  Result<void> scrub(std::uint64_t serial);
  // Returns the earliest time for the next scrub.
  Instant scrub_and_log(std::uint64_t serial);

  const Clock& clock_;
  NodeStore& store_;
  const PurgeLogs purge_logs_;
  Instant paused_until_;
  Instant routine_at_;             // When a member that holds no lanes scrubs next.
  std::uint64_t last_serial_ = 0;  // As of the previous tick.
  unsigned unsettled_ticks_ = 0;
  std::atomic<bool> is_rewriting_{false};
  std::atomic<Instant> waiting_since_{clock_.now()};
  BackgroundJob job_;
};

}  // namespace naru::broker
