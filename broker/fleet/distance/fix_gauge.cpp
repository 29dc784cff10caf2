// broker/fleet/distance/fix_gauge.cpp
#include "broker/fleet/distance/fix_gauge.hpp"

#include <cmath>
#include <numbers>

namespace naru::broker {
namespace {

constexpr double fix_noise_m = 20;           // Of the difference between two fixes.
constexpr double dense_leg_ms_max = 15'000;  // Shorter legs follow the road, and turn by noise.

double heading_between(GeoPoint from, GeoPoint to) {
  const double east = std::remainder(to.lon - from.lon, 360);
  return std::atan2(east * std::cos(from.lat * radians_per_degree), to.lat - from.lat);
}

}  // namespace

FixGauge::FixGauge(Waypoints points, const SpeedGauge& speeds) : points_(points), speeds_(speeds) {
  // A tracker that has lost its fix can repeat the last one, while its speeds show a way.
  WallMillis fresh_at = 0;
  for (std::uint32_t i = 0; i < points.size(); ++i) {
    const Waypoint& each = points[i];
    if (!each.has_fix) continue;
    if (fixes_.empty() || each.speed.value_or(0) <= 0 || each.line_m > points[fixes_.back()].line_m)
      fresh_at = each.at;
    if (speeds.between(fresh_at, each.at).estimate <= parked_drift_m) fixes_.push_back(i);
  }
  if (fixes_.empty()) return;
  double straight = 0;
  for (std::size_t fix = 0; fix + 1 < fixes_.size(); ++fix) straight += straight_m(fix);
  is_noisy_ = point(fixes_.size() - 1).line_m - point(0).line_m > 1.03 * straight;
  legs_.add(point(0).at, {});
  for (std::size_t fix = 0; fix + 1 < fixes_.size(); ++fix)
    legs_.add(point(fix + 1).at, measure_leg(fix));
}

double FixGauge::straight_m(std::size_t fix) const {
  return std::min(point(fix + 1).line_m - point(fix).line_m,
                  metres_between(point(fix).place, point(fix + 1).place));
}

// Returns the change of the heading in radians, less what noise can cause.
double FixGauge::turn_at(std::size_t fix) const {
  if (fix == 0 || fix + 1 == fixes_.size()) return 0;
  const double shorter = std::min(straight_m(fix - 1), straight_m(fix));
  if (shorter <= 0) return 0;
  const double turn = heading_between(point(fix).place, point(fix + 1).place) -
                      heading_between(point(fix - 1).place, point(fix).place);
  return std::max(0.0,
                  std::abs(std::remainder(turn, 2 * std::numbers::pi)) - fix_noise_m / shorter);
}

// Returns false if the vehicle has got further than its speeds and a departure allow.
bool FixGauge::is_explained(std::size_t fix) const {
  const Way by_speeds = speeds_.between(point(fix).at, point(fix + 1).at);
  const bool departs = by_speeds.assumed_parked_ms >= 1 && speeds_.is_driving_at(fixes_[fix + 1]);
  return straight_m(fix) <= std::max(by_speeds.max + parked_drift_m, departs ? departure_m_max : 0);
}

Way FixGauge::measure_leg(std::size_t fix) const {
  const Waypoint &earlier = point(fix), &later = point(fix + 1);
  const auto millis = static_cast<double>(later.at - earlier.at);
  const double straight = straight_m(fix), line = later.line_m - earlier.line_m;
  // The line leaves out a jump that no vehicle makes. One of the fixes is wrong, or its time is.
  if (const double jump = metres_between(earlier.place, later.place); jump > line + departure_m_max)
    return Way::unseen(millis) + Way{0, 0, jump, jump};

  // A right angle in the middle of a leg adds 41%, and shows as half a turn at each end of it.
  constexpr double per_radian = 0.175, per_minute = 0.05, of_sphere = 0.01;
  const double bends =
      per_radian * (turn_at(fix) + turn_at(fix + 1)) + per_minute * std::min(millis / 60'000, 1.0);
  const double squared = std::max(0.0, straight * straight - fix_noise_m * fix_noise_m);
  Way way{is_noisy_ ? straight : line, (1 - of_sphere) * std::sqrt(squared),
          straight * (1 + of_sphere + bends)};
  way.max = std::max(way.max, way.estimate);
  const Way by_speeds = speeds_.between(earlier.at, later.at);
  if (later.at - earlier.at <= road_interval_max) {
    if (earlier.speed && later.speed) way.max = std::max(way.max, by_speeds.estimate);
    if (millis > dense_leg_ms_max) way.bends = way.max - way.estimate;
  } else if (!is_explained(fix)) {
    way.max = std::max(way.max, reach_m(millis));
    way.unmeasured = way.max - way.min;
  } else {
    // The speeds never raise the estimate, because a tracker without a fix can repeat its last one.
    const Way possible = by_speeds.unmeasured >= 1 ? by_speeds.without_assumption() : by_speeds;
    // The line explains the speeds if it is about as long, and if they are close enough in time.
    const double detour = std::max({0.0, possible.estimate - 1.06 * straight,
                                    possible.max - 1.5 * straight - 2 * departure_m_max});
    way.max = std::max(way.max, possible.max);
    way.unmeasured = std::min(way.max - way.min, possible.unmeasured + detour);
  }
  return way;
}

Way FixGauge::part_of_leg(std::size_t fix, WallMillis from, WallMillis to) const {
  if (point(fix + 1).at - point(fix).at <= road_interval_max || !is_explained(fix))
    return speeds_.part_by_time(legs_, fix, from, to);
  const auto by_speeds = [this](WallMillis begin, WallMillis end) {
    Way way = speeds_.between(begin, end);
    way.min = 0;
    return way;
  };
  return part_inside(legs_.after(fix), legs_.sides(fix, from, to, by_speeds), 0);
}

Way FixGauge::between(WallMillis from, WallMillis to) const {
  const auto without_fixes = [this](WallMillis begin, WallMillis end) {
    const Way way = speeds_.between(begin, end);
    const double unmeasured = std::min(way.max, way.unmeasured + way.estimate);
    return Way{0, 0, way.max, unmeasured, way.assumed_parked_ms};
  };
  return legs_.between(
      from, to, [this](auto... part) { return part_of_leg(part...); }, without_fixes);
}

}  // namespace naru::broker
