// broker/fleet/distance/distance_query.hpp
//
// The question for a device's distance in a range of time, and its answer. No IO. Values.
#pragma once

#include "broker/fleet/alert/alert_set.hpp"
#include "broker/fleet/device/state_expression.hpp"
#include "broker/rules/measurement_times.hpp"

namespace naru::broker {

inline constexpr std::size_t distance_gaps_max = 1'000, distance_drives_max = 10'000;
// How far from the range a fix or a reading is searched for.
inline constexpr WallMillis distance_search_ms = 8 * 24 * WallMillis{3'600'000};
// The samples count for this long after the first fix or reading that follows the range.
inline constexpr WallMillis distance_read_on_ms = 900'000;

using TimeSpan = MeasurementTimes::Span;

struct DistanceQuery {
  Bytes device;
  TimeSpan range;
  WallMillis now = 0;
  std::shared_ptr<const AlertSet> set;   // It has one trip, and no alert.
  std::shared_ptr<const ZoneSet> zones;  // May be null.
  Bytes tags_row, tag_history_row;       // Each is empty if the device has none.
  MeasurementTimes erased;
  bool ends_parked =
      false;  // Set if the caller knows that the device stood at the end of the range.

  const CompiledDefinition& trip() const { return set->trips().front(); }
};

enum class DistanceStatus : std::uint8_t {
  complete,  // The samples bound the metres to within the stated error.
  waiting,   // They do not, and the device may still upload samples that do.
  cut,       // Retention or an erasure has deleted such samples.
};

enum class DistanceSource : std::uint8_t { none, odometer, positions };

struct DistanceAnswer {
  DistanceStatus status = DistanceStatus::waiting;
  DistanceSource source = DistanceSource::none;
  std::uint64_t metres = 0, metres_min = 0, metres_max = 0;
  bool is_odometer_behind = false;           // Set if the positions show a far longer way.
  std::optional<WallMillis> reported_until;  // At most the end of the range.
  std::vector<TimeSpan> gaps;                // Within the range, oldest first.
  std::vector<Bytes> drives;                 // JSON objects, as in the stream of trips.
};

}  // namespace naru::broker
