// broker/api/history/sample_search.hpp
//
// Finds the samples that a device has measured in a range of time, in the streams that hold its
// telemetry. It reads on until the device has caught up, and then only its LateUploads.
//
// A coroutine on shard 0 of the lane's leader. Takes about device_scan_seconds at most.
#pragma once

#include "broker/api/history/device_scan.hpp"
#include "broker/calls/query_times.hpp"
#include "broker/fleet/history/sample_reader.hpp"
#include "broker/text/history_warning.hpp"

namespace naru::broker {

struct SampleSearch {
  struct Findings : HistoryWarnings {
    bool has_rule = false;           // Set if a rule writes to a stream.
    bool has_stream = false;         // Set if a stream has, or has had, records of the device.
    bool has_first_record = false;   // Set by the device's very first record of a stream.
    bool has_passed_erased = false;  // As in ScanProgress.
    bool may_miss_late = false;  // Set if it has skipped records that LateUploads does not cover.
  };

  Bytes device;
  Bytes stream;  // If empty, the streams whose messages also reach the state, or else all.
  QueryTimes times;
  bool is_exhaustive = false;               // Set to read on after the device has caught up.
  WallMillis received_before = UINT64_MAX;  // The search ends at the first later record.
  // Gets all samples of each record that was received from `times.from` on, also those outside
  // `times`. Runs on the reader thread.
  std::function<void(const std::vector<TimedSample>&)> take{};
  // If set, the search goes on while this returns true for a record's time of receipt.
  std::function<bool(WallMillis)> needs_later{};
  std::shared_ptr<Findings> findings = std::make_shared<Findings>();  // The search sets them.

  // Makes the search call `take_one` for each sample within `times`.
  void take_each(std::function<void(const TimedSample&)> take_one);
};

// Reads the device of the path, and the parameters from, to, stream and exhaustive.
Result<SampleSearch> parse_sample_search(const HttpRequest& request);
// Adds the member `warnings` to a JSON object, if there are any.
Bytes with_history_warnings(Bytes object, const std::vector<HistoryWarning>& warnings);

// Returns false if the patience has ended before the search.
awaitable<Result<bool>> search_samples(Control* control, SampleSearch search, Patience patience);

}  // namespace naru::broker
