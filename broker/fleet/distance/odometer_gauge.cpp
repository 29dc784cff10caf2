// broker/fleet/distance/odometer_gauge.cpp
#include "broker/fleet/distance/odometer_gauge.hpp"

#include <cmath>

#include "broker/fleet/distance/odometer_counter.hpp"

namespace naru::broker {
namespace {

// Returns the odometer's way, with bounds that also allow for a gauge which contradicts it.
Way disputed_way(double by_odometer, const Way& other) {
  const double min = std::min(by_odometer, other.min), max = std::max(by_odometer, other.max);
  return {by_odometer, min, max, max - min};
}

}  // namespace

OdometerGauge::OdometerGauge(Waypoints points, const SpeedGauge& speeds, const FixGauge& fixes)
    : points_(points), speeds_(speeds), fixes_(fixes) {
  count_readings();
  find_step();
  drop_stale_readings();
  for (std::size_t i = 0; i < readings_.size(); ++i) {
    stretches_.add(points[readings_[i].point].at,
                   i == 0 ? Way{} : measure_stretch(readings_[i - 1], readings_[i]));
  }
}

double OdometerGauge::error_m() const {
  constexpr double lag_m = 100;  // A reading can be some seconds old.
  return 1.1 * step_m_ + lag_m;
}

void OdometerGauge::count_readings() {
  OdometerCounter counter;
  Motion motion;
  for (; motion.point < points_.size(); ++motion.point) {
    const Waypoint& point = points_[motion.point];
    const Waypoint& previous = points_[motion.point - (motion.point != 0 ? 1 : 0)];
    motion.at = point.at;
    motion.fixes_mm = std::llround(point.line_m * 1000);
    motion.travel += static_cast<double>(std::min(point.at - previous.at, road_interval_max)) *
                     static_cast<double>(previous.speed.value_or(0) + point.speed.value_or(0)) / 2;
    if (!point.has_reading()) continue;
    for (const CountedReading& each : counter.add(motion, point.odometer_mm, point.is_dated)) {
      // The counter takes back a spike.
      while (!readings_.empty() && readings_.back().total_mm > each.total_mm) readings_.pop_back();
      readings_.push_back({each.point, each.point, each.total_mm, each.is_estimated});
    }
  }
}

// Each rise is a multiple of the step, and so is the difference between two rises.
void OdometerGauge::find_step() {
  double last_rise = 0;
  for (std::size_t i = 1; i < readings_.size(); ++i) {
    const double rise =
        static_cast<double>(readings_[i].total_mm - readings_[i - 1].total_mm) / 1000;
    if (rise == 0 || readings_[i].is_estimated) continue;
    for (const double multiple : {rise, std::abs(rise - last_rise)}) {
      if (multiple >= 0.5) step_m_ = std::min(step_m_, multiple);
    }
    last_rise = rise;
  }
}

// A wild fix alone proves nothing, and neither does a speed that was repeated beside a still fix.
bool OdometerGauge::has_moved_on(const Waypoint& first, const Waypoint& repeat) const {
  const Way by_speeds = speeds_.between(first.at, repeat.at);
  const Way by_fixes = fixes_.between(first.at, repeat.at);
  // An odometer that never moves calibrates no speed. The estimate then takes the smallest unit.
  const double driven = std::max(by_speeds.min, repeat.speed ? by_speeds.estimate / 2 : 0);
  if (driven > error_m() && !(first.has_fix && repeat.has_fix)) return true;
  return by_fixes.min > error_m() + (by_speeds.estimate > error_m() ? 0 : departure_m_max);
}

void OdometerGauge::drop_stale_readings() {
  std::vector<Reading> kept;
  for (auto first = readings_.begin(); first != readings_.end();) {
    const auto end = std::find_if(first + 1, readings_.end(), [&](const Reading& each) {
      return each.total_mm != first->total_mm || each.is_estimated;
    });
    const std::uint32_t last = std::prev(end)->point;
    const bool is_stale = has_moved_on(points_[first->point], points_[last]);
    kept.insert(kept.end(), first, is_stale ? first + 1 : end);
    kept.back().last = last;
    first = end;
  }
  readings_ = std::move(kept);
}

Way OdometerGauge::measure_stretch(const Reading& earlier, const Reading& later) const {
  const Waypoint &from = points_[earlier.point], &to = points_[later.point];
  const double rise = static_cast<double>(later.total_mm - earlier.total_mm) / 1000;
  const Way by_fixes = fixes_.between(from.at, to.at);
  if (later.is_estimated) {
    Way way = by_fixes.without_assumption();
    way.estimate = rise;
    return way;
  }
  constexpr double slack_m = 500;
  const bool is_stuck = earlier.last != earlier.point && by_fixes.min > 1.25 * rise + error_m();
  // An odometer that catches up rises by a way that the vehicle has driven at an earlier time.
  const bool is_seen = from.has_fix && to.has_fix && to.at - from.at <= road_interval_max;
  const double reach = std::min(reach_m(static_cast<double>(to.at - from.at)),
                                is_seen ? 2 * by_fixes.max + departure_m_max : rise);
  const bool catches_up = from.is_dated && to.is_dated && rise > reach + step_m_ + slack_m;
  return is_stuck || catches_up ? disputed_way(rise, by_fixes) : Way::exact(rise);
}

Way OdometerGauge::part_of_stretch(std::size_t mark, WallMillis from, WallMillis to) const {
  const std::vector<WallMillis>& times = stretches_.times();
  if (times[mark + 1] - times[mark] <= road_interval_max)
    return speeds_.part_by_time(stretches_, mark, from, to);
  const auto part_by = [&](const auto& gauge) {
    const auto measure = [&](WallMillis begin, WallMillis end) {
      return gauge.between(begin, end);
    };
    return part_inside(stretches_.after(mark), stretches_.sides(mark, from, to, measure), step_m_);
  };
  Way by_speeds = part_by(speeds_);
  // The error of the speeds grows with the way. Beyond one step, they have not measured it.
  constexpr double spread_m_min = 500;
  const double spread = std::max(spread_m_min, speeds_.step_at(from > times[mark] ? from : to).max);
  by_speeds.unmeasured = std::max(by_speeds.unmeasured, by_speeds.max - by_speeds.min - spread);
  const Way by_fixes = part_by(fixes_);
  const bool has_fixes = !fixes_.stretches().empty() &&
                         fixes_.stretches().times().front() <= times[mark] &&
                         fixes_.stretches().times().back() >= times[mark + 1];
  if (has_fixes && by_fixes.unmeasured <= by_speeds.unmeasured + 1) return by_fixes;
  return by_fixes.unmeasured + 1 < by_speeds.unmeasured ? by_fixes : by_speeds;
}

Way OdometerGauge::between(WallMillis from, WallMillis to) const {
  const auto without_readings = [this](WallMillis begin, WallMillis end) {
    const Way way = fixes_.between(begin, end);
    const bool is_stuck = !readings_.empty() && begin >= stretches_.times().back() &&
                          readings_.back().last != readings_.back().point;
    return is_stuck ? disputed_way(0, way.without_assumption()) : way;
  };
  return stretches_.between(
      from, to, [this](auto... part) { return part_of_stretch(part...); }, without_readings);
}

}  // namespace naru::broker
