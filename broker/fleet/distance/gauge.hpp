// broker/fleet/distance/gauge.hpp
//
// A gauge is a count of millimetres that is known only at some samples: an odometer, or the length
// of the line through the fixes. RangeEnd finds its value at an end of the range, which usually
// lies between two readings. The way between them is divided as the device has moved before and
// after that end, so that two consecutive ranges do not both count it.
//
// No IO. Values.
#pragma once

#include <cstdint>
#include <optional>

#include "storage/base/clock.hpp"

namespace naru::broker {

// What the samples up to one of them say about a device's movement.
struct Motion {
  WallMillis at = 0;
  double pace = 0;  // The speed in the device's unit, or 1 if it moves without one. 0 if it stands.
  double travel = 0;          // The integral of `pace` over milliseconds.
  std::int64_t fixes_mm = 0;  // The line through the fixes.
  // The gaps so far for which the device may still upload samples.
  std::uint32_t open_gaps = 0;
  // Those gaps, and the recent pauses in which no fix or reading shows that the device has stood.
  std::uint32_t open_pauses = 0;

  bool moves() const { return pace != 0; }
};

struct GaugeReading {
  Motion motion;
  std::int64_t mm = 0;
};

class RangeEnd {
 public:
  enum class Side : std::uint8_t { start, end };

  RangeEnd(WallMillis at, Side side) : at_(at), side_(side) {}

  // Call for each sample and the one before it, in order.
  void note_step(const std::optional<Motion>& previous, const Motion& next);
  // Call for each reading, in order.
  void note_reading(const GaugeReading& reading);

  // The last reading up to this end, and the first one after it.
  const std::optional<GaugeReading>& before() const { return before_; }
  const std::optional<GaugeReading>& after() const { return after_; }
  bool is_at_reading() const { return before_ && before_->motion.at == at_; }
  // Motion::travel at this end.
  double travel() const { return travel_; }
  // Without a reading on one side, returns the one on the other side. Returns 0 without any.
  std::int64_t mm() const;
  // Returns true if the device was parked at the sample outside the range, and that is so near that
  // it presumably stood there at this end too.
  bool is_parked_at(const Motion& outside) const;

 private:
  // Returns the part of the way between two samples that lies before this end, from 0 to 1.
  double share_before(const Motion& earlier, const Motion& later) const;

  WallMillis at_;
  Side side_;
  double travel_ = 0;
  std::optional<GaugeReading> before_, after_;
};

struct Gauge {
  Gauge(WallMillis from, WallMillis to)
      : start(from, RangeEnd::Side::start), end(to, RangeEnd::Side::end) {}

  void note_step(const std::optional<Motion>& previous, const Motion& next) {
    start.note_step(previous, next);
    end.note_step(previous, next);
  }
  void note_reading(const GaugeReading& reading) {
    start.note_reading(reading);
    end.note_reading(reading);
  }

  RangeEnd start, end;
};

}  // namespace naru::broker
