// broker/api/history/sample_search.hpp
//
// Finds the samples that a device has measured in a range of time, in the streams that hold its
// telemetry.
//
// A coroutine on shard 0 of the lane's leader. Takes about device_scan_seconds at most.
#pragma once

#include "broker/api/call/query_times.hpp"
#include "broker/api/history/device_scan.hpp"
#include "broker/fleet/history/sample_reader.hpp"
#include "broker/text/history_warning.hpp"

namespace naru::broker {

struct SampleSearch {
  Bytes device;
  Bytes stream;  // If empty, the streams whose messages also reach the state, or else all.
  QueryTimes times;
  bool is_exhaustive = false;                      // Set to read on after the device has caught up.
  std::function<void(const TimedSample&)> take{};  // Runs on the reader thread.
  // The search sets them.
  std::shared_ptr<HistoryWarnings> warnings = std::make_shared<HistoryWarnings>();
};

// Returns false if the patience has ended before the search.
awaitable<Result<bool>> search_samples(Control* control, SampleSearch search, Patience patience);

}  // namespace naru::broker
