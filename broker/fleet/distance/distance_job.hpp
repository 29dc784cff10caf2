// broker/fleet/distance/distance_job.hpp
//
// DistanceJob answers a DistanceQuery. The caller adds the device's records from the start of the
// range on, then earlier ones while needs_earlier(), and calls run() until that returns true.
// Nothing is stored, so the same records always give the same answer.
//
// No IO. One thread at a time. Bounded by SampleSequence::bytes_max and distance_drives_max.
#pragma once

#include <map>

#include "broker/fleet/distance/distance_meter.hpp"
#include "broker/fleet/distance/sample_sequence.hpp"

namespace naru::broker {

class DistanceJob {
 public:
  explicit DistanceJob(DistanceQuery query);
  DistanceJob(const DistanceJob&) = delete;
  DistanceJob& operator=(const DistanceJob&) = delete;

  // Call for the records of each stream in the order of their receipt. The samples of a record are
  // sorted by time.
  void add(BytesView stream, WallMillis received_at, const std::vector<TimedSample>& samples);
  // Call for a record that was received before the range.
  void add_earlier(const std::vector<TimedSample>& samples);
  // Returns true unless the samples from this time on show where the device was at the start of the
  // range.
  bool needs_earlier(WallMillis searched_from) const;
  // Returns true if a sample up to the end of the range was added.
  bool has_samples() const { return has_samples_; }

  // Measures at most so many samples. Returns true at the end, and Errc::invalid if the range is
  // too large.
  Result<bool> run(std::size_t samples);
  // Call once, after run() has ended.
  DistanceAnswer finish();

 private:
  void keep(const TimedSample& sample);
  bool has_odometer(const TimedSample& sample) const;

  const DistanceQuery query_;
  // The time around the range that no erasure has touched. A reading from beyond it would add the
  // erased way to this range.
  TimeSpan readable_{0, UINT64_MAX};
  bool is_erased_ = false;  // Set if an erasure overlaps the range.
  SampleSequence samples_;
  std::map<Bytes, UploadWatch, std::less<>> uploads_;  // By stream.
  WallMillis uploaded_until_ = 0;
  WallMillis newest_kept_ = 0;  // Stays as it is once uploaded_until_ is after the range.
  // The receipt of the first record that reaches the end of the range, or of the last late one.
  WallMillis upload_seen_at_ = 0;
  // The newest sample up to the start of the range, and the newest such one with the odometer.
  WallMillis sample_before_ = 0, reading_before_ = 0;
  bool has_samples_ = false, has_readings_ = false;
  std::unique_ptr<DistanceMeter> meter_;  // Null until run().
  TimedSample current_;
};

}  // namespace naru::broker
