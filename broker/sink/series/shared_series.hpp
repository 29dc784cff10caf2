// broker/sink/series/shared_series.hpp
//
// SharedSeries finds the series in which one key would overwrite another key's value, and gives
// their later points the tag naru_key. The templates do not show whether the tags tell all devices
// apart, so only an actual collision changes a series.
//
// Lives on the sink's thread. Remembers at most twice values_max values, and values_max series.
#pragma once

#include <boost/unordered/unordered_flat_map.hpp>
#include <boost/unordered/unordered_flat_set.hpp>

#include "broker/sink/series/point_layout.hpp"

namespace naru::broker {

class SharedSeries {
 public:
  static constexpr std::size_t values_max = 25'000;

  explicit SharedSeries(Bytes sink) : sink_(std::move(sink)) {}

  // `time` is the point's time as the service stores it. Logs the first collision.
  void separate(SeriesPoint& point, const Bytes& key, std::uint64_t time);

 private:
  struct Written {
    std::size_t key_hash = 0;
    std::size_t value_hash = 0;
  };
  // Remembers the values. Returns true if one would replace a different value of another key.
  bool collides(const SeriesPoint& point, std::uint64_t point_hash, std::size_t key_hash);

  Bytes sink_;
  // By the hash of series, time and field. A full recent_ replaces older_.
  boost::unordered_flat_map<std::uint64_t, Written> recent_, older_;
  boost::unordered_flat_set<std::uint64_t> shared_;
};

}  // namespace naru::broker
