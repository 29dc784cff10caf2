// broker/app/store/scrubber.hpp
//
// Scrubber removes erased bytes from a node's files. A scrub cuts the Raft logs and rewrites the
// whole store. ScrubSchedule decides when.
//
// Used on the housekeeper's thread. Each scrub has a thread of its own, which the destructor
// cancels.
#pragma once

#include <atomic>
#include <functional>

#include "broker/app/store/background_job.hpp"
#include "broker/app/store/node_store.hpp"
#include "broker/fleet/erasure/scrub_schedule.hpp"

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
  Result<void> scrub(std::uint64_t serial);
  void scrub_and_log(std::uint64_t serial);

  const Clock& clock_;
  NodeStore& store_;
  const PurgeLogs purge_logs_;
  ScrubSchedule schedule_;  // The job uses it while it runs.
  std::atomic<bool> is_rewriting_{false};
  std::atomic<Instant> waiting_since_{clock_.now()};
  BackgroundJob job_;
};

}  // namespace naru::broker
