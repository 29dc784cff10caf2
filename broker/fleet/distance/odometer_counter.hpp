// broker/fleet/distance/odometer_counter.hpp
//
// OdometerCounter turns the readings of an odometer into a count that goes on across a rollover, a
// reset or a new tracker. A reading that falls, or rises faster than a vehicle drives, counts only
// once the next reading goes on from it.
//
// No IO. A value.
#pragma once

#include <boost/container/static_vector.hpp>
#include <optional>

#include "storage/base/clock.hpp"

namespace naru::broker {

// What the waypoints up to one of them say about a device's movement.
struct Motion {
  std::uint32_t point = 0;  // Its place among the waypoints.
  WallMillis at = 0;
  double travel = 0;          // The integral of the speed over milliseconds.
  std::int64_t fixes_mm = 0;  // The line through the fixes.
};

struct CountedReading {
  std::uint32_t point = 0;
  std::int64_t total_mm = 0;
  bool is_estimated = false;  // Set if the readings did not give the step to this one.
};

class OdometerCounter {
 public:
  using Counted = boost::container::static_vector<CountedReading, 2>;

  // Returns the readings that count from now on, oldest first. REQUIRES: the times do not fall.
  Counted add(const Motion& motion, std::int64_t shown_mm, bool is_device_time);

 private:
  struct Shown {
    Motion motion;
    std::int64_t mm = 0;
    WallMillis since = 0;  // When it first had this value.
  };

  CountedReading count(const Shown& shown, std::int64_t step_mm);
  std::int64_t step_across(const Shown& known, const Shown& jump);

  std::optional<Shown> known_, doubtful_;
  std::int64_t total_mm_ = 0, last_rise_mm_ = 0;
  bool is_estimated_ = false;  // Set by step_across(), and cleared by count().
};

}  // namespace naru::broker
