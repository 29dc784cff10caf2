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

// Returns the coordinates of a patch, dated.
StateLeaves dated_coordinates(const StateLeaves& patch, WallMillis at) {
  StateLeaves coordinates;
  for (const StateLeaf& leaf : patch) {
    ReportedCoordinates sent;
    sent.add(position_field(leaf.path), leaf.value);
    if (sent.has_latitude || sent.has_longitude) coordinates.push_back({leaf.path, leaf.value, at});
  }
  return coordinates;
}

bool is_other_half(const StateLeaf& first, const StateLeaf& second) {
  return first.path != second.path &&
         std::max(first.at, second.at) <= std::min(first.at, second.at) + signal_spread_ms;
}

// A state from below format 4 has no stored doubt, but it still has the report's flag.
bool is_stored_as_invalid(const StateLeaves& reported, WallMillis at) {
  const auto is_flag = [at](const StateLeaf& leaf) {
    return leaf.at == at && leaf.value == "false" &&
           position_field(leaf.path) == PositionField::validity;
  };
  if (std::ranges::none_of(reported, is_flag)) return false;
  StateLeaves report = reported;
  std::erase_if(report, [at](const StateLeaf& leaf) { return leaf.at != at; });
  return calls_position_invalid(report);
}

}  // namespace

bool can_drive(GeoPoint from, GeoPoint to, std::uint64_t millis) {
  return metres_between(from, to) <= reach_m(driving_m_per_s, millis);
}

bool can_fly(GeoPoint from, GeoPoint to, std::uint64_t millis) {
  return metres_between(from, to) <= reach_m(flying_m_per_s, millis);
}

Bytes FixDoubtRow::encode() const {
  return doubt || late_half ? storage::encode_row(*this) : Bytes{};
}

FixFilter FixFilter::decode(const Bytes* last_fix_row, const Bytes* doubt_row) {
  FixFilter filter;
  if (GeoPosition fix; last_fix_row != nullptr && storage::decode_row(*last_fix_row, fix))
    filter.last = std::move(fix);
  if (FixDoubtRow row; doubt_row != nullptr && storage::decode_row(*doubt_row, row)) {
    filter.doubt = row.doubt;
    filter.late_half = std::move(row.late_half);
  }
  return filter;
}

void FixFilter::note(const std::optional<GeoPosition>& before,
                     const std::optional<GeoPosition>& after, const StateLeaves& patch,
                     WallMillis at, Timing timing) {
  using enum FixDoubt::Kind;
  const ReportedCoordinates sent{patch};
  const bool is_new = after && after->at == at && (sent.has_latitude || sent.has_longitude);
  if (!is_new && after == before) return;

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

void FixFilter::note_late(const StateSection& reported, const std::optional<GeoPosition>& after,
                          const StateLeaves& patch, WallMillis at, Timing timing) {
  if (newest(after, any_later_time) != last) return late_half.reset();
  if ((last && at <= last->at) || calls_position_invalid(patch)) return;
  StateLeaves coordinates = dated_coordinates(patch, at);
  if (reported.replaced_by(coordinates).newest_at <= at) return;
  // A position that an operator or an erasure has removed stays gone.
  if (!last && reported.find(coordinates.front().path) == nullptr) return;
  if (const ReportedCoordinates sent{patch}; sent.has_latitude != sent.has_longitude) {
    if (can_end_fix(coordinates)) return;
    const std::optional<StateLeaf> half = std::exchange(late_half, coordinates.front());
    if (!half || !is_other_half(*half, coordinates.front())) return;
    coordinates.push_back(*half);
    late_half.reset();
  }
  std::ranges::stable_sort(coordinates, {}, &StateLeaf::path);
  std::optional<GeoPosition> fix = find_position(coordinates);
  if (!fix || (last && fix->rank != last->rank)) return;
  if (!last || timing != Timing::device_clock ||
      can_drive(last->point(), fix->point(), fix->at - last->at))
    last = std::move(fix);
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
  return fix && (doubts(fix->at(), now) || is_stored_as_invalid(reported, fix->at())) ? std::nullopt
                                                                                      : fix;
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
