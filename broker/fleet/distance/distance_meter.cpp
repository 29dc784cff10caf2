// broker/fleet/distance/distance_meter.cpp
#include "broker/fleet/distance/distance_meter.hpp"

#include <cmath>

#include "broker/fleet/alert/sample_rhythm.hpp"
#include "storage/base/invariant.hpp"

namespace naru::broker {
namespace {

bool is_listed_gap(const Waypoint& earlier, const Waypoint& later) {
  constexpr WallMillis parked_pause_max = 65 * 60'000;  // Parked cars report hourly, or more often.
  const WallMillis pause = later.at - earlier.at;
  double moved_m = later.line_m - earlier.line_m;
  if (earlier.has_reading() && later.has_reading())
    moved_m =
        std::max(moved_m, static_cast<double>(later.odometer_mm - earlier.odometer_mm) / 1000);
  return pause > road_interval_max && (earlier.moves || pause > parked_pause_max ||
                                       moved_m > (later.moves ? departure_m_max : parked_drift_m));
}

}  // namespace

Waypoint DistanceMeter::make_waypoint(const TripSample& sample) {
  constexpr double speed_max = 1e6;
  constexpr double moving_speed_min = 3;    // A receiver at rest reports small speeds.
  constexpr WallMillis moving_ms = 30'000;  // The line advances only by steps that exceed drift.
  const std::uint64_t line_mm = line_.distance_mm;
  extend_trip(line_, sample, false);
  Waypoint point{.at = sample.at,
                 .line_m = static_cast<double>(line_.distance_mm) / 1000,
                 .place = line_.last ? line_.last->point() : GeoPoint{},
                 .has_fix = sample.position && sample.position_at == sample.at,
                 .is_dated = sample.is_device_time};
  if (line_.distance_mm > line_mm) moved_at_ = sample.at;
  if (sample.odometer_mm && sample.odometer_at == sample.at) {
    point.odometer_mm = static_cast<std::int64_t>(*sample.odometer_mm);
    if (shown_mm_ != 0 && point.odometer_mm > shown_mm_) moved_at_ = sample.at;
    shown_mm_ = point.odometer_mm;
  }
  if (sample.speed.is_number() && std::isfinite(sample.speed.number())) {
    const double speed = std::min(std::abs(sample.speed.number()), speed_max);
    point.moves = speed >= moving_speed_min;
    point.speed = point.moves ? static_cast<float>(speed) : 0;
  } else {
    point.moves = (moved_at_ != 0 && sample.at < moved_at_ + moving_ms) ||
                  (!point.has_fix && drives_.is_driving());
  }
  return point;
}

// Close fixes are thinned, because their noise would lengthen the line.
bool DistanceMeter::can_replace_last(const Waypoint& next) const {
  constexpr WallMillis thinned_ms_max = 5'000;
  if (points_.size() < 2) return false;
  const Waypoint &first = points_[points_.size() - 2], &last = points_.back();
  const auto has_end = [&](WallMillis end) { return first.at < end && end < next.at; };
  if (has_end(query_.range.from) || has_end(query_.range.to) || first.moves != last.moves ||
      last.moves != next.moves || last.is_dated != next.is_dated ||
      (last.has_fix && !next.has_fix) || (last.has_reading() && !next.has_reading()))
    return false;
  const WallMillis millis = next.at - first.at;
  const double line_m = next.line_m - first.line_m;
  if (millis <= thinned_ms_max) return line_m <= reach_m(static_cast<double>(millis));
  return !next.moves && line_m == 0 && first.odometer_mm == next.odometer_mm &&
         (next.has_reading() || (first.has_fix && next.has_fix));
}

void DistanceMeter::list_gap(WallMillis from, WallMillis to) {
  const TimeSpan gap{std::max(from, query_.range.from), std::min(to, query_.range.to)};
  if (gap.from < gap.to) gaps_.push_back(gap);
}

bool DistanceMeter::add(const TimedSample& sample) {
  NARU_INVARIANT(points_.empty() || sample.at >= points_.back().at);
  const Waypoint point = make_waypoint(drives_.add(sample));
  // The line takes back a wild fix.
  for (auto each = points_.rbegin(); each != points_.rend() && each->line_m > point.line_m;
       ++each) {
    each->line_m = point.line_m;
    each->has_fix = false;
  }
  if (!points_.empty() && is_listed_gap(points_.back(), point))
    list_gap(points_.back().at, point.at);
  if (can_replace_last(point)) points_.pop_back();
  points_.push_back(point);
  if (!closed_at_ && point.at >= query_.range.to && (point.has_fix || point.has_reading()))
    closed_at_ = point.at;
  return !closed_at_ || point.at < *closed_at_ + distance_read_on_ms;
}

bool DistanceMeter::is_end_open(Limits limits) const {
  if (points_.empty()) return true;
  const Waypoint& last = points_.back();
  const WallMillis end = query_.range.to;
  if (last.at < end)
    return !limits.is_end_erased || last.moves || last.at + road_interval_max < end;
  // An undated report after a pause can be the first of a buffer, which its successors will show.
  constexpr WallMillis upload_ms = 30'000;
  const auto after = std::ranges::lower_bound(points_, end, {}, &Waypoint::at);
  return after != points_.begin() && !after->is_dated && after->at > end &&
         after->at > std::prev(after)->at + road_interval_max && query_.now < after->at + upload_ms;
}

// It has no fix and no reading, so the speeds bound the way since the last sample.
void DistanceMeter::add_parked_end() {
  const WallMillis end = query_.range.to;
  if (!query_.ends_parked || points_.empty()) return;
  const Waypoint last = points_.back();
  if (last.at >= end || last.at + road_interval_max < end) return;
  points_.push_back({.at = end,
                     .line_m = last.line_m,
                     .place = last.place,
                     .speed = 0.0F,
                     .is_dated = last.is_dated});
}

DistanceMeter::Measured DistanceMeter::finish(Limits limits) {
  const auto [from, to] = query_.range;
  const std::optional<WallMillis> reported_until =
      points_.empty() ? std::nullopt : std::optional{std::min(points_.back().at, to)};
  add_parked_end();
  Measured measured{measure_range(points_, query_.range)};
  const WallMillis first = points_.empty() ? to : std::min(points_.front().at, to);
  const WallMillis last = points_.empty() ? to : std::clamp(points_.back().at, from, to);
  // An erasure can take the last sample before a night. The next rental must not depend on it.
  const bool is_parked = limits.is_start_erased && !points_.empty() && !points_.front().moves;
  const bool has_stood = !points_.empty() && points_.front().at <= to && !limits.is_start_expired &&
                         (is_parked || from == 0);
  measured.is_start_open = first > from && !has_stood;
  measured.is_end_open = is_end_open(limits);
  if (measured.is_start_open) measured.way += Way::unseen(static_cast<double>(first - from));
  if (measured.is_end_open) measured.way += Way::unseen(static_cast<double>(to - last));

  measured.reported_until = reported_until;
  const WallMillis end = std::min(to, query_.now);
  const WallMillis interval =
      points_.size() < 2 ? 0 : points_.back().at - points_[points_.size() - 2].at;
  if (end > last && end - last > std::min(longest_usual_pause(interval), road_interval_max))
    list_gap(last, end);
  if (measured.is_start_open && std::min(first, end) > from + longest_usual_pause(0))
    measured.gaps.push_back({from, std::min(first, end)});
  measured.gaps.insert(measured.gaps.end(), gaps_.begin(), gaps_.end());
  measured.drives = drives_.finish();
  return measured;
}

}  // namespace naru::broker
