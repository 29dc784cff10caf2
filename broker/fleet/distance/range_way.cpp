// broker/fleet/distance/range_way.cpp
#include "broker/fleet/distance/range_way.hpp"

#include <cmath>
#include <utility>

#include "broker/fleet/alert/open_trip.hpp"
#include "broker/fleet/distance/odometer_gauge.hpp"

namespace naru::broker {
namespace {

constexpr double unmeasured_m_max = 500, unmeasured_share_max = 0.01, bends_share_max = 0.15;

// Reports that were dated by their receipt, and show more way than fits into their times.
struct Burst {
  TimeSpan measured;  // They were measured at some time in this span.
  double metres = 0;
};

std::vector<Burst> find_bursts(Waypoints points, const Stretches& gauge, double slack_m) {
  const std::vector<WallMillis>& times = gauge.times();
  std::vector<Burst> bursts;
  TimeSpan pause;
  Burst burst;
  double excess = 0;  // Negative after a step that has time to spare.
  bool is_listed = false;
  auto point = points.begin();
  for (std::size_t mark = 0; mark + 1 < times.size(); ++mark) {
    const WallMillis from = times[mark], to = times[mark + 1];
    while (point->at < from) ++point;
    bool is_dated = point->is_dated;
    for (; point->at < to; ++point) is_dated = is_dated && std::next(point)->is_dated;
    const double metres = gauge.after(mark).estimate;
    const double step_excess = metres - reach_m(static_cast<double>(to - from));
    const bool is_pause = to - from > road_interval_max;
    if (is_pause) pause = {from, to};
    excess = is_dated || is_pause ? 0 : std::max(excess + step_excess, std::min(0.0, step_excess));
    if (excess <= 0) {
      burst = {};
      is_listed = false;
    }
    if (excess <= 0 || step_excess <= 0) continue;
    burst.metres += metres;
    const bool fits_pause = reach_m(static_cast<double>(pause.to - pause.from)) >= burst.metres;
    burst.measured = {fits_pause ? pause.from : 0, to};
    if (is_listed) {
      bursts.back() = burst;
    } else if (excess > slack_m) {
      bursts.push_back(burst);
      is_listed = true;
    }
  }
  return bursts;
}

// Returns the bounds for the ways that may have been driven at other times than their reports say.
Way misdated_way(Waypoints points, const Stretches& gauge, TimeSpan range, double error_m) {
  // Among dated reports, an undated one is also out of order.
  const bool keeps_order = std::ranges::none_of(points, &Waypoint::is_dated);
  Way way;
  for (const auto& [measured, metres] : find_bursts(points, gauge, error_m)) {
    const bool is_outside = measured.to <= range.from || measured.from >= range.to;
    const bool is_inside = measured.from >= range.from && measured.to <= range.to;
    if (!is_outside && !(is_inside && keeps_order)) way += {0, -metres, metres, metres};
  }
  return way;
}

DistanceSource choose_source(const FixGauge& fixes, const OdometerGauge& odometer, TimeSpan range) {
  const std::vector<WallMillis>& fixed = fixes.stretches().times();
  const std::vector<WallMillis>& read = odometer.stretches().times();
  const bool has_fixes = !fixed.empty() && fixed.front() <= range.to;
  if (!read.empty() && read.front() <= range.to &&
      (!has_fixes || odometer.read_until() >= std::min(range.from, fixed.back())))
    return DistanceSource::odometer;
  return has_fixes ? DistanceSource::positions : DistanceSource::none;
}

}  // namespace

bool is_measured(const Way& way) {
  return std::round(way.unmeasured) < std::max(unmeasured_m_max, unmeasured_share_max * way.min) &&
         way.bends < unmeasured_m_max + bends_share_max * way.estimate;
}

RangeWay measure_range(Waypoints points, TimeSpan range) {
  if (points.empty()) return {};
  const SpeedGauge speeds{points};
  const FixGauge fixes{points, speeds};
  const OdometerGauge odometer{points, speeds, fixes};
  RangeWay result{fixes.between(range.from, range.to), choose_source(fixes, odometer, range)};
  Way& way = result.way;
  double error_m = parked_drift_m / 2;
  if (result.source == DistanceSource::odometer) {
    const Way by_fixes = std::exchange(way, odometer.between(range.from, range.to));
    result.is_odometer_behind = by_fixes.estimate > 2 * way.estimate + odometer_lag_mm_max / 1e3;
    if (result.is_odometer_behind) {
      way.max = std::max(way.max, by_fixes.max);
      way.unmeasured = way.max - way.min;
    }
    error_m = std::min(odometer.error_m(), error_m + way.max + by_fixes.max);
    way += misdated_way(points, odometer.stretches(), range, odometer.error_m());
  } else {
    way += misdated_way(points, fixes.stretches(), range, parked_drift_m);
  }
  way += {0, -error_m, error_m};

  // A parked time counts as such once a later fix or reading has confirmed it.
  WallMillis confirmed_until = range.from;
  for (const Stretches* const gauge : {&fixes.stretches(), &odometer.stretches()}) {
    if (!gauge->empty()) confirmed_until = std::max(confirmed_until, gauge->times().back());
  }
  way += Way::unseen(speeds.between(confirmed_until, range.to).assumed_parked_ms);
  way.min = std::clamp(way.min, 0.0, std::max(0.0, way.estimate));
  way.max = std::max(way.max, way.estimate);
  return result;
}

}  // namespace naru::broker
