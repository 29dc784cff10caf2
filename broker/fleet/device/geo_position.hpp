// broker/fleet/device/geo_position.hpp
//
// Finds a device's coordinates among the values that it has reported. FixFilter decides whether the
// device was there.
//
// No IO; pure. Any thread.
#pragma once

#include "broker/fleet/device/state_section.hpp"
#include "broker/rules/zone/geo_point.hpp"

namespace naru::broker {

// Its fields are a stored format.
struct GeoPosition {
  Bytes latitude, longitude;  // Decimal numbers, as they were reported.
  WallMillis at = 0;          // Of the newer coordinate.
  std::uint8_t rank = 0;      // Lower for names that more likely mean the device itself.

  bool operator==(const GeoPosition&) const = default;
  template <class Archive>
  void fields(Archive& a) {
    a(latitude, longitude, at, rank);
  }

  double lat() const;
  double lon() const;
  GeoPoint point() const { return {lat(), lon()}; }
  // Each step down in rank counts as five minutes of age. Age does not overrule the position that a
  // rule has named, and never favours a landmark such as `home` or `cell`.
  bool is_better_than(const GeoPosition& other) const;
};

// Looks for a latitude beside a longitude, or both in one text. The position that a rule has named
// goes first, then a pair at the top or under a name such as `gps`, unless it is stale. A
// destination never counts, and 0, 0 means no fix.
std::optional<GeoPosition> find_position(const StateLeaves& reported);

// Where a device is now, and the leaves that say so. Both are one leaf for a position in a string.
struct CurrentFix {
  GeoPoint point;
  const StateLeaf* latitude = nullptr;
  const StateLeaf* longitude = nullptr;
  bool is_stand_in = false;  // Set if a pair with a more likely name is stale, and could resume.

  WallMillis at() const { return std::max(latitude->at, longitude->at); }
};
// Like find_position(), but returns nothing while the fix is lost: neither the last fix nor a pair
// with a less likely name, such as `home.lat`, stands in for it.
std::optional<CurrentFix> find_current_fix(const StateLeaves& reported,
                                           const std::optional<GeoPosition>& last_fix = {});
// Returns the point for new values of those two leaves, or nothing if one is 0 or invalid.
std::optional<GeoPoint> parse_coordinates(BytesView latitude, BytesView longitude);

// What a field can be, by the last word of its name.
enum class PositionField : std::uint8_t {
  none,
  latitude,
  longitude,
  pair,      // Both in one string, such as `latlng`.
  place,     // Perhaps both in one string, or an object with both, such as `gps`.
  validity,  // `valid`, which a tracker sets to false when it repeats its last coordinates.
};
PositionField position_field(BytesView path);
// Returns true if the patch says that its own coordinates are not valid.
bool calls_position_invalid(const StateLeaves& patch);
// Returns a coordinate's number, or nothing if it is not one of at most `limit` degrees.
std::optional<double> degrees_of(BytesView text, double limit);

// Returns true if this change, given as in StateLeaf, can leave a state without its position.
bool can_end_fix(BytesView path, BytesView value);
bool can_end_fix(const StateLeaves& patch);
// Returns true for a coordinate that is 0 or invalid. A geofence must not take it for a place.
bool is_missing_coordinate(const StateLeaf& leaf);

}  // namespace naru::broker
