// broker/fleet/history/track.cpp
#include "broker/fleet/history/track.hpp"

#include <algorithm>
#include <cmath>
#include <numbers>
#include <set>
#include <utility>

#include "broker/fleet/history/signal_history.hpp"
#include "storage/base/invariant.hpp"

namespace naru::broker {
namespace {

// Returns the distance from the segment in degrees of latitude. Unlike a triangle's area, it is
// large at the turning point of a drive there and back.
double detour_of(const TrackPoint& before, const TrackPoint& point, const TrackPoint& after) {
  const double scale = std::cos(point.lat * std::numbers::pi / 180);
  const double x = std::remainder(point.lon - before.lon, 360) * scale, y = point.lat - before.lat;
  const double dx = std::remainder(after.lon - before.lon, 360) * scale;
  const double dy = after.lat - before.lat;
  const double square = dx * dx + dy * dy;
  const double along = square == 0 ? 0 : std::clamp((x * dx + y * dy) / square, 0.0, 1.0);
  return std::hypot(x - along * dx, y - along * dy);
}

// Judges the unchecked points by their neighbours in time, as FixFilter has judged the others.
void drop_wild_points(std::vector<TrackPoint>& points) {
  thin_track(points, SIZE_MAX);
  const auto reaches = [](auto can_move, const TrackPoint& from, const TrackPoint& to) {
    return can_move({from.lat, from.lon}, {to.lat, to.lon}, to.at - from.at);
  };
  std::size_t kept = 0;
  for (std::size_t i = 0; i < points.size(); ++i) {
    const TrackPoint point = points[i];
    const bool is_jump =
        point.is_unchecked && kept != 0 && !reaches(can_drive, points[kept - 1], point);
    const bool is_confirmed = is_jump && i + 1 != points.size() &&
                              !reaches(can_drive, points[kept - 1], points[i + 1]) &&
                              reaches(can_fly, point, points[i + 1]);
    if (!is_jump || is_confirmed) points[kept++] = point;
  }
  points.resize(kept);
}

}  // namespace

bool thin_track(std::vector<TrackPoint>& points, std::size_t most) {
  NARU_INVARIANT(most >= 2);
  std::ranges::stable_sort(points, {}, &TrackPoint::at);
  points.erase(std::ranges::unique(points).begin(), points.end());
  if (points.size() <= most) return false;
  struct Neighbours {
    std::size_t before = 0, after = 0;
    double cost = 0;
  };
  std::vector<Neighbours> links(points.size());
  std::set<std::pair<double, std::size_t>> by_cost;
  const auto rate = [&](std::size_t index) {
    // A minute counts as 7 mm, which spreads the points of a straight road evenly.
    constexpr double degrees_per_milli = 1e-12;
    if (index == 0 || index + 1 == points.size()) return;
    Neighbours& link = links[index];
    const TrackPoint &before = points[link.before], &after = points[link.after];
    by_cost.erase({link.cost, index});
    link.cost = detour_of(before, points[index], after) +
                static_cast<double>(after.at - before.at) * degrees_per_milli;
    by_cost.emplace(link.cost, index);
  };
  for (std::size_t index = 0; index < points.size(); ++index) {
    links[index] = {index == 0 ? 0 : index - 1, index + 1};
    rate(index);
  }
  while (by_cost.size() + 2 > most) {
    const Neighbours dropped = links[by_cost.begin()->second];
    by_cost.erase(by_cost.begin());
    links[dropped.before].after = dropped.after;
    links[dropped.after].before = dropped.before;
    rate(dropped.before);
    rate(dropped.after);
  }
  std::size_t kept = 0;
  for (std::size_t index = 0; index < points.size(); index = links[index].after)
    points[kept++] = points[index];
  NARU_INVARIANT(kept == most);
  points.resize(kept);
  return true;
}

// Returns false if the sample has no coordinate.
bool TrackBuilder::note_coordinates(const TimedSample& sample) {
  constexpr std::size_t coordinates_max = 16;
  bool has_any = false;
  for (const StateLeaf& leaf : sample.values) {
    const PositionField field = position_field(leaf.path);
    if (field != PositionField::latitude && field != PositionField::longitude) continue;
    if (sample.at < std::exchange(updated_at_, sample.at)) coordinates_.clear();
    auto known = std::ranges::lower_bound(coordinates_, leaf.path, {}, &StateLeaf::path);
    if (known == coordinates_.end() || known->path != leaf.path) {
      if (coordinates_.size() == coordinates_max) continue;
      known = coordinates_.insert(known, leaf);
    }
    known->value = leaf.value;
    known->at = ++updates_;  // Differs for the two coordinates, so a single 0 is not a fix.
    has_any = true;
  }
  return has_any;
}

void TrackBuilder::Source::add_newest_fix(WallMillis now, bool is_unchecked) {
  const std::optional<GeoPosition> fix = fixes.newest(coordinates, now);
  if (!fix) return;
  const TrackPoint point{fix->at, fix->lat(), fix->lon(), is_unchecked};
  if (!points.empty() && points.back() == point) return;
  if (points.size() == 3 * history_points_max && thin_track(points, history_points_max))
    is_thinned = true;
  points.push_back(point);
  NARU_INVARIANT(points.size() <= 3 * history_points_max);
  minutes.insert(point.at - point.at % 60'000);
}

void TrackBuilder::add(const TimedSample& sample) {
  constexpr std::size_t waiting_bytes_max = std::size_t{8} << 20;
  const auto has = [&](PositionField field) {
    return std::ranges::any_of(
        sample.values, [&](const StateLeaf& leaf) { return position_field(leaf.path) == field; });
  };
  if (waiting_.empty() && has(PositionField::latitude) == has(PositionField::longitude))
    return add_position(sample);
  TimedSample kept{sample.at, {}, sample.is_device_time};
  for (const StateLeaf& leaf : sample.values) {
    if (position_field(leaf.path) == PositionField::none) continue;
    kept.values.push_back(leaf);
    waiting_bytes_ += sizeof(kept) + sizeof(leaf) + leaf.path.size() + leaf.value.size();
  }
  if (!kept.values.empty()) waiting_.push_back(std::move(kept));
  if (waiting_bytes_ > waiting_bytes_max) add_waiting();
}

void TrackBuilder::add_waiting() {
  const auto is_repeat = [](const TimedSample& a, const TimedSample& b) {
    return a.at == b.at && std::ranges::equal(a.values, b.values, [](const auto& x, const auto& y) {
             return x.path == y.path && x.value == y.value;
           });
  };
  std::ranges::stable_sort(waiting_, {}, &TimedSample::at);
  waiting_.erase(std::ranges::unique(waiting_, is_repeat).begin(), waiting_.end());
  for (const TimedSample& each : std::exchange(waiting_, {})) add_position(each);
  waiting_bytes_ = 0;
}

void TrackBuilder::add_position(const TimedSample& sample) {
  const bool has_coordinate = note_coordinates(sample);
  std::optional<GeoPosition> position = find_position(sample.values);
  if (!position && has_coordinate) position = find_position(coordinates_);
  if (!position) return;
  position->at = sample.at;

  Source& source = sources_[position->rank];
  if (source.coordinates && sample.at < source.coordinates->at) {  // A late upload begins.
    source.add_newest_fix(FixFilter::any_later_time);
    source.coordinates.reset();
    source.fixes = {};
  }
  using enum FixFilter::Timing;
  source.fixes.note(source.coordinates, position, sample.values, sample.at,
                    sample.is_device_time ? device_clock : arrival);
  source.coordinates = std::move(position);
  source.add_newest_fix(sample.at, sample.is_device_time && !source.fixes.last);
}

bool TrackBuilder::is_outranked(const TrackPoint& point, std::uint8_t rank) const {
  for (const auto& [other_rank, other] : sources_) {
    if (other_rank >= rank) break;
    const auto next = other.minutes.lower_bound(point.at);
    WallMillis apart = next != other.minutes.end() ? *next - point.at : point.at;
    if (next != other.minutes.begin()) apart = std::min(apart, point.at - *std::prev(next));
    if (GeoPosition{{}, {}, 0, other_rank}.is_better_than({{}, {}, apart, rank})) return true;
  }
  return false;
}

DeviceTrack TrackBuilder::finish(std::size_t points) {
  add_waiting();
  DeviceTrack track;
  for (auto& [rank, source] : sources_) {
    source.add_newest_fix(FixFilter::any_later_time);
    drop_wild_points(source.points);
  }
  for (const auto& [rank, source] : sources_) {
    for (const TrackPoint& point : source.points) {
      if (is_outranked(point, rank)) continue;
      track.points.push_back(point);
      track.is_thinned = track.is_thinned || source.is_thinned;
    }
  }
  if (thin_track(track.points, points)) track.is_thinned = true;
  return track;
}

}  // namespace naru::broker
