// broker/fleet/distance/speed_gauge.cpp
#include "broker/fleet/distance/speed_gauge.hpp"

#include <cmath>

namespace naru::broker {
namespace {

constexpr double km_per_hour = 1 / 3'600.0, metres_per_second = 1 / 1'000.0;  // In m/ms.
constexpr double speed_error = 0.1;
constexpr double start_stop_ms = 10'000;  // For an estimate, a start or a stop takes this long.

// Compares the speeds with a gauge, wherever there is no pause between two of its values.
// gauge(point) returns the metres, or nothing.
template <class Gauge>
std::optional<double> calibrate_speeds(Waypoints points, const Gauge& gauge) {
  constexpr double metres_min = 300;
  double metres = 0, travel = 0, step_travel = 0;
  std::optional<double> known = gauge(points.front());
  for (std::size_t i = 1; i < points.size(); ++i) {
    const Waypoint &earlier = points[i - 1], &later = points[i];
    if (later.at - earlier.at > road_interval_max || !earlier.speed || !later.speed) known.reset();
    step_travel += static_cast<double>(later.at - earlier.at) *
                   static_cast<double>(earlier.speed.value_or(0) + later.speed.value_or(0)) / 2;
    const std::optional<double> value = gauge(later);
    if (!value) continue;
    const double rise = *value - known.value_or(*value);
    if (known && rise >= 0 && rise <= 2 * step_travel * metres_per_second + departure_m_max) {
      metres += rise;
      travel += step_travel;
    }
    known = value;
    step_travel = 0;
  }
  if (metres < metres_min || travel <= 0) return std::nullopt;
  return std::clamp(metres / travel, km_per_hour, metres_per_second);
}

}  // namespace

SpeedGauge::SpeedGauge(Waypoints points) : points_(points) {
  const auto by_fixes = [](const Waypoint& point) {
    return point.has_fix ? std::optional{point.line_m} : std::nullopt;
  };
  const auto by_odometer = [](const Waypoint& point) {
    return point.has_reading() ? std::optional{static_cast<double>(point.odometer_mm) / 1000}
                               : std::nullopt;
  };
  // Fixes cut bends, and an odometer can be stuck.
  unit_ = std::max(calibrate_speeds(points, by_fixes), calibrate_speeds(points, by_odometer));
  steps_.add(points.front().at, {});
  for (std::size_t i = 1; i < points.size(); ++i)
    steps_.add(points[i].at, part_of_step(i - 1, points[i - 1].at, points[i].at));
}

double SpeedGauge::metres_per_ms(const Waypoint& point) const {
  constexpr double usual_speed = 30 * km_per_hour;
  if (point.speed) return static_cast<double>(*point.speed) * unit_.value_or(km_per_hour);
  return point.moves ? usual_speed : 0;
}

bool SpeedGauge::is_driving_at(std::size_t point) const {
  const WallMillis until = points_[point].at + 2 * road_interval_max;
  const Waypoints next = points_.subspan(point, std::min<std::size_t>(64, points_.size() - point));
  return std::ranges::any_of(next,
                             [&](const auto& each) { return each.moves && each.at <= until; });
}

// The first report of a drive comes at most one interval after the start.
Way SpeedGauge::departure_to(std::size_t point) const {
  constexpr double town_speed = 60 * km_per_hour;
  const Waypoint& first = points_[point];
  const WallMillis next =
      point + 1 < points_.size() ? points_[point + 1].at - first.at : UINT64_MAX;
  const double interval = next <= road_interval_max
                              ? std::max(static_cast<double>(next), start_stop_ms)
                              : start_stop_ms;
  const double speed = metres_per_ms(first);
  return {1 + speed * start_stop_ms / 2, 0, interval * std::max(town_speed, 1.2 * speed)};
}

Way SpeedGauge::part_of_step(std::size_t point, WallMillis from, WallMillis to) const {
  const Waypoint &earlier = points_[point], &later = points_[point + 1];
  if (from >= to) return {};
  const auto millis = static_cast<double>(later.at - earlier.at);
  const auto part_ms = static_cast<double>(to - from);
  const bool is_pause = later.at - earlier.at > road_interval_max;
  if (is_pause && !earlier.moves) {
    Way way = is_driving_at(point + 1) ? departure_to(point + 1) : Way{};
    if (to != later.at) way.estimate = 0;
    way.assumed_parked_ms = part_ms;
    return way;
  }
  if (!earlier.moves && !later.moves) return {};

  const double first = metres_per_ms(earlier), second = metres_per_ms(later);
  Way way = Way::unseen(part_ms);
  if (!is_pause && unit_ && earlier.speed && later.speed) {
    const double change = millis / 4 / 1e6;  // Of the mean speed, at 1 m/s² there and back.
    way = {0, part_ms * std::max(0.0, (1 - speed_error) * std::min(first, second) - change),
           part_ms * ((1 + speed_error) * std::max(first, second) + change)};
  }
  // A rental begins and ends with a standing car. So if the car moves at only one of the two
  // waypoints, the estimate gives the whole way to that side.
  if (earlier.moves && later.moves) {
    way.estimate = part_ms * (first + second) / 2;
  } else if (earlier.moves ? from == earlier.at : to == later.at) {
    way.estimate = (is_pause ? start_stop_ms : millis) * (first + second) / 2;
  }
  return way;
}

Way SpeedGauge::between(WallMillis from, WallMillis to) const {
  return steps_.between(
      from, to, [this](auto... part) { return part_of_step(part...); },
      [](WallMillis, WallMillis) { return Way{}; });
}

Way SpeedGauge::step_at(WallMillis at) const {
  const std::size_t point = steps_.mark_at(at);
  return point + 1 < points_.size() ? steps_.after(point) : Way{};
}

Way SpeedGauge::part_by_time(const Stretches& stretches, std::size_t mark, WallMillis from,
                             WallMillis to) const {
  const bool is_pause = stretches.times()[mark + 1] - stretches.times()[mark] > road_interval_max;
  const auto by_time = [&](WallMillis begin, WallMillis end) {
    Way way = Way::unseen(static_cast<double>(end - begin));
    way.estimate = between(begin, end).estimate + way.max * 1e-9;  // The times break a tie.
    if (!is_pause) way.unmeasured = 0;
    return way;
  };
  const Way whole = stretches.after(mark);
  return part_inside(whole, stretches.sides(mark, from, to, by_time), is_pause ? 0 : whole.max);
}

}  // namespace naru::broker
