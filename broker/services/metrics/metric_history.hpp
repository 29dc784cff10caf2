// broker/services/metrics/metric_history.hpp
//
// MetricHistory samples this node's traffic every five seconds, and keeps the last hour in memory.
// All nodes sample at the same wall times, so their samples can be added.
//
// Used on shard 0. Owned by Services. Bounded by 720 samples.
#pragma once

#include <deque>

#include "broker/calls/control.hpp"
#include "broker/net/http/json_text.hpp"

namespace naru::broker {

class MetricHistory {
 public:
  explicit MetricHistory(Control& control) : control_(control) {}

  awaitable<void> run();  // Until stop().
  void stop() { is_stopped_ = true; }

  // Returns the body of GET /v1/history, with the samples that are later than `since`.
  Json json(WallMillis since) const;

 private:
  struct Reading {
    std::uint64_t connections = 0, sink_lag = 0;
    std::uint64_t received = 0, sent = 0, dropped = 0;
    TimeHistogram commit_waits;
  };
  // The counts are those of the interval that ends at `at`.
  struct Sample {
    WallMillis at = 0;
    std::uint64_t connections = 0, sink_lag = 0;
    std::uint64_t received = 0, sent = 0, dropped = 0, commit_p99_us = 0;
  };

  awaitable<Reading> read();
  void add(WallMillis at, const Reading& before, const Reading& now);

  Control& control_;
  std::deque<Sample> samples_;  // Oldest first.
  bool is_stopped_ = false;
};

// Adds the samples of several nodes. Of the commit latencies, it takes the highest.
Json merge_history(const std::vector<Json>& parts, const Query& query);

}  // namespace naru::broker
