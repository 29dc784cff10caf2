// broker/app/watch/usage_meter.hpp
//
// UsageMeter turns the CPU time and the commit times since the start into those of the last few
// seconds.
//
// Any thread. Owned by ResourceWatch. Bounded by five samples.
#pragma once

#include <deque>
#include <mutex>

#include "broker/calls/node_usage.hpp"
#include "storage/base/clock.hpp"
#include "storage/base/metrics.hpp"

namespace naru::broker {

class UsageMeter {
 public:
  // Call once a second.
  void sample(Instant now, const TimeHistogram& commit_times);
  // Fills in cpu_percent and sync_us_p99, once there are two samples.
  void add_to(NodeUsage& usage) const;

 private:
  struct Sample {
    Instant at;
    Duration cpu_time;
    TimeHistogram commit_times;
  };

  mutable std::mutex mutex_;
  std::deque<Sample> samples_;  // Oldest first.
};

}  // namespace naru::broker
