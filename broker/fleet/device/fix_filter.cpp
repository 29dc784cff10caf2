// broker/fleet/device/fix_filter.cpp
#include "broker/fleet/device/fix_filter.hpp"

#include "broker/fleet/device/signal_spread.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {
namespace {

constexpr double driving_m_per_s = 150, flying_m_per_s = 400;
constexpr double fix_error_m = 200;

double reach_m(double m_per_s, std::uint64_t millis) {
  return fix_error_m + m_per_s * static_cast<double>(millis) / 1000;
}

struct ReportedCoordinates {
  explicit ReportedCoordinates(const StateLeaves& patch) {
    for (const StateLeaf& leaf : patch) add(position_field(leaf.path), leaf.value);
  }
  ReportedCoordinates() = default;

  void add(PositionField field, BytesView value) {
    const bool is_both =
        (field == PositionField::pair || field == PositionField::place) && value.starts_with('"');
    has_latitude = has_latitude || is_both || field == PositionField::latitude;
    has_longitude = has_longitude || is_both || field == PositionField::longitude;
  }

  bool has_latitude = false, has_longitude = false;
};

// The state keeps newer coordinates that are no fix, so a late patch can have the newest fix.
void take_late_fix(GeoPosition& last, StateLeaves patch, WallMillis at, FixFilter::Timing timing) {
  if (at <= last.at || calls_position_invalid(patch)) return;
  std::ranges::stable_sort(patch, {}, &StateLeaf::path);
  std::optional<GeoPosition> fix = find_position(patch);
  if (!fix || fix->rank != last.rank) return;
  fix->at = at;
  if (timing != FixFilter::Timing::device_clock ||
      can_drive(last.point(), fix->point(), at - last.at))
    last = std::move(*fix);
}

}  // namespace

bool can_drive(GeoPoint from, GeoPoint to, std::uint64_t millis) {
  return metres_between(from, to) <= reach_m(driving_m_per_s, millis);
}

bool can_fly(GeoPoint from, GeoPoint to, std::uint64_t millis) {
  return metres_between(from, to) <= reach_m(flying_m_per_s, millis);
}

FixFilter FixFilter::decode(const Bytes* last_fix_row, const Bytes* doubt_row) {
  FixFilter filter;
  if (GeoPosition fix; last_fix_row != nullptr && storage::decode_row(*last_fix_row, fix))
    filter.last = std::move(fix);
  if (FixDoubt doubt; doubt_row != nullptr && storage::decode_row(*doubt_row, doubt))
    filter.doubt = doubt;
  return filter;
}

void FixFilter::note(const std::optional<GeoPosition>& before,
                     const std::optional<GeoPosition>& after, const StateLeaves& patch,
                     WallMillis at, Timing timing) {
  using enum FixDoubt::Kind;
  const ReportedCoordinates sent{patch};
  const bool is_new = after && after->at == at && (sent.has_latitude || sent.has_longitude);
  if (!is_new && after == before) {
    if (sent.has_latitude && last && newest(after, any_later_time) == last)
      take_late_fix(*last, patch, at, timing);
    return;
  }

  std::optional<FixDoubt> earlier = std::exchange(doubt, std::nullopt);
  if (earlier && (!before || before->at != earlier->at)) earlier.reset();
  const bool is_lone = sent.has_latitude != sent.has_longitude && timing != Timing::request;
  const FixDoubt::Kind half = sent.has_latitude ? only_latitude : only_longitude;
  const bool was_half = earlier && earlier->is_half();
  const bool completes =
      is_lone && was_half && earlier->kind != half && at <= earlier->at + signal_spread_ms;
  const bool was_fix = before && (!earlier || (was_half && !completes));
  if (was_fix && !(last && last->is_better_than(*before))) last = before;
  if (!is_new) return;

  if (calls_position_invalid(patch)) {
    doubt = {invalid, at};
  } else if (is_lone && !completes && before) {
    doubt = {half, at};
  } else if (timing == Timing::device_clock && last && last->rank == after->rank && at > last->at &&
             !can_drive(last->point(), after->point(), at - last->at)) {
    const bool is_confirmed = before && earlier && earlier->kind == unreachable &&
                              at > before->at &&
                              can_fly(before->point(), after->point(), at - before->at);
    if (!is_confirmed) doubt = {unreachable, at};
  }
}

bool FixFilter::awaits_pair(WallMillis now) const {
  return doubt && doubt->is_half() && now <= doubt->at + signal_spread_ms;
}

bool FixFilter::doubts(WallMillis coordinates_at, WallMillis now) const {
  return doubt && doubt->at == coordinates_at && (!doubt->is_half() || awaits_pair(now));
}

std::optional<GeoPosition> FixFilter::newest(std::optional<GeoPosition> coordinates,
                                             WallMillis now) const {
  if (!coordinates || doubts(coordinates->at, now)) return last;
  if (last && last->is_better_than(*coordinates)) return last;
  return coordinates;
}

std::optional<CurrentFix> FixFilter::current(const StateLeaves& reported, WallMillis now) const {
  const std::optional<CurrentFix> fix = find_current_fix(reported, last);
  return fix && doubts(fix->at(), now) ? std::nullopt : fix;
}

bool OrdinaryMove::add(BytesView path, BytesView old_value, BytesView value,
                       std::optional<std::uint64_t> millis) {
  const PositionField field = position_field(path);
  if (field == PositionField::none) return true;
  if (field == PositionField::validity) return value != "false";
  ReportedCoordinates sent;
  sent.add(field, value);
  has_latitude_ = has_latitude_ || sent.has_latitude;
  has_longitude_ = has_longitude_ || sent.has_longitude;
  // A number from 1 to below 90 is a valid coordinate.
  const bool is_usual =
      value.size() > 2 && value[0] > '0' && value[0] < '9' && (value[1] == '.' || value[2] == '.');
  if (!is_usual && can_end_fix(path, value)) return false;
  if (!millis || (!sent.has_latitude && !sent.has_longitude)) return true;
  if (sent.has_latitude && sent.has_longitude) {
    const auto from = parse_coordinates(old_value, {}), to = parse_coordinates(value, {});
    return from && to && can_drive(*from, *to, *millis);
  }
  // Half of the reach on each axis.
  const double degrees =
      degrees_of(value, 180).value_or(0) - degrees_of(old_value, 180).value_or(0);
  return 2 * std::abs(degrees) * radians_per_degree * earth_radius_m <=
         reach_m(driving_m_per_s, *millis);
}

}  // namespace naru::broker
