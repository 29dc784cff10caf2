// broker/fleet/distance/odometer_counter.hpp
//
// OdometerCounter turns the readings of an odometer into a count that goes on across a rollover, a
// reset or a new tracker. A reading that falls, or rises faster than a vehicle drives, counts only
// once the next reading goes on from it.
//
// No IO. A value.
#pragma once

#include <boost/container/static_vector.hpp>

#include "broker/fleet/distance/gauge.hpp"

namespace naru::broker {

class OdometerCounter {
 public:
  using Counted = boost::container::static_vector<GaugeReading, 2>;

  // Returns the readings that count from now on, oldest first. REQUIRES: the times do not fall.
  Counted add(const Motion& motion, std::uint64_t shown_mm, bool is_device_time);
  // Returns the last reading that has counted, if there is one.
  std::optional<GaugeReading> last() const;
  // The number of steps whose length the readings did not give.
  std::size_t estimates() const { return estimates_; }

 private:
  struct Shown {
    Motion motion;
    std::int64_t mm = 0;
    WallMillis since = 0;  // When it first had this value.
  };

  GaugeReading count(const Shown& shown, std::int64_t step_mm);
  std::int64_t step_across(const Shown& known, const Shown& jump);

  std::optional<Shown> known_, doubtful_;
  std::int64_t total_mm_ = 0, last_rise_mm_ = 0;
  std::size_t estimates_ = 0;
};

}  // namespace naru::broker
