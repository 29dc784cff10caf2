// broker/fleet/distance/sample_sequence.hpp
//
// SampleSequence takes a device's samples in any order, and returns them in the order of their
// times, without repeats. Samples of one time are ordered by their values, so that the order of
// arrival leaves no trace. It keeps only the values that one trip definition reads.
//
// No IO. One thread at a time. Bounded by bytes_max, which holds a month of one report a second.
#pragma once

#include <deque>

#include "broker/fleet/alert/alert_set.hpp"
#include "broker/fleet/history/sample_reader.hpp"

namespace naru::broker {

class SampleSequence {
 public:
  static constexpr std::size_t bytes_max = std::size_t{160} << 20;

  // REQUIRES: the set has one trip.
  explicit SampleSequence(std::shared_ptr<const AlertSet> set) : set_(std::move(set)) {}

  // Does nothing once is_full().
  void add(const TimedSample& sample);
  bool is_full() const;

  // Call once, after the last add().
  void sort();
  // Overwrites the sample with the next one. Returns false at the end.
  bool next(TimedSample& sample);

 private:
  struct Entry {
    WallMillis at = 0;
    std::uint32_t position = 0;  // In chunks_, as if each had chunk_bytes.
    std::uint16_t size = 0;
    bool is_device_time = false;
  };
  static constexpr std::size_t chunk_bytes = std::size_t{1} << 18;

  // Returns the place in paths_, or nothing for a value that is not kept.
  std::optional<std::uint8_t> number_of(const Bytes& path);
  BytesView values_of(const Entry& entry) const;
  void decode(const Entry& entry, StateLeaves& values) const;
  bool is_before(const Entry& a, const Entry& b) const;

  std::shared_ptr<const AlertSet> set_;
  std::vector<Bytes> paths_;
  std::deque<Bytes> chunks_;  // For each value, the place of its path and a block with its JSON.
  std::vector<Entry> entries_;
  Bytes encoded_;  // Of the sample that is being added.
  std::size_t next_ = 0;
  bool has_device_times_ = false;
};

}  // namespace naru::broker
