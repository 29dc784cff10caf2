// broker/fleet/device/traffic_row.hpp
//
// TrafficRow is what a lane stores of a device's traffic: the counts of one day and of its month,
// both in UTC.
//
// No IO. Values. Their fields are a stored format.
#pragma once

#include <cstdint>

#include "storage/base/clock.hpp"

namespace naru::broker {

struct TrafficCounts {
  std::uint64_t bytes_in = 0, bytes_out = 0;  // As the broker sees them.
  std::uint64_t connects = 0;

  std::uint64_t bytes() const { return bytes_in + bytes_out; }
  bool operator==(const TrafficCounts&) const = default;
  template <class Archive>
  void fields(Archive& a) {
    a(bytes_in, bytes_out, connects);
  }
};

struct TrafficRow {
  WallMillis counted_at = 0;  // Names the day and the month.
  TrafficCounts today, month;

  // Returns the row without the counts of another day or month than that of `now`.
  TrafficRow as_of(WallMillis now) const;
  void add(const TrafficCounts& counts, WallMillis now);

  template <class Archive>
  void fields(Archive& a) {
    a(counted_at, today, month);
  }
};

}  // namespace naru::broker
