// broker/fleet/history/signal_history.hpp
//
// SignalHistory collects the values of signals from samples in any order, and thins each signal to
// a number of points. Thinning only chooses among measured values.
//
// No IO. One thread at a time. It thins as it goes, so its memory depends only on the limits below.
#pragma once

#include <map>

#include "broker/fleet/history/sample_reader.hpp"

namespace naru::broker {

inline constexpr std::size_t history_signals_max = 32;
inline constexpr std::size_t history_points_max = 10'000;  // Of a signal or a track.
inline constexpr std::size_t history_value_bytes_max = 128;
// Of a response, so that another node can pass it on.
inline constexpr std::size_t history_bytes_max = std::size_t{3} << 20;

struct SignalPoint {
  WallMillis at = 0;
  Bytes value;  // JSON.
  bool operator==(const SignalPoint&) const = default;
};

// Sorts the points by time and drops repeats. If more than `most` remain, keeps the lowest and the
// highest value of each interval, for the shortest interval that fits, and returns true. With a
// `most` of 4 or more, the first and the last point stay too. REQUIRES: most >= 2.
bool thin_signal(std::vector<SignalPoint>& points, std::size_t most);

class SignalHistory {
 public:
  // A nested signal is named with dots. Without names, it takes the first signals that it sees.
  SignalHistory(const std::vector<Bytes>& names, std::size_t points);

  void add(const TimedSample& sample);
  // Returns the body of the response.
  Bytes finish(bool is_descending, bool is_truncated);

 private:
  Bytes signals_json(bool is_descending) const;

  std::map<Bytes, std::vector<SignalPoint>> signals_;
  std::size_t points_;
  bool takes_any_;
  bool is_thinned_ = false;
  bool lacks_signals_ = false;  // Set when a signal found no room.
};

}  // namespace naru::broker
