// broker/fleet/device/geo_position.hpp
//
// Finds a device's position among the values that it has reported.
//
// No IO; pure. Any thread.
#pragma once

#include "broker/fleet/device/state_section.hpp"
#include "broker/rules/zone/geo_point.hpp"

namespace naru::broker {

// Its fields are a stored format.
struct GeoPosition {
  Bytes latitude, longitude;  // Decimal numbers, as they were reported.
  WallMillis at = 0;
  std::uint8_t rank = 0;  // Lower for names that more likely mean the device itself.
  template <class Archive>
  void fields(Archive& a) {
    a(latitude, longitude, at, rank);
  }

  double lat() const;
  double lon() const;
  // Each step down in rank counts as five minutes of age. Age does not overrule the position that a
  // rule has named, and never favours a landmark such as `home` or `cell`.
  bool is_better_than(const GeoPosition& other) const;
};

// Looks for a latitude beside a longitude, or both in one text. The position that a rule has named
// goes first, then a pair at the top or under a name such as `gps`, unless it is stale. A
// destination never counts, and 0, 0 means no fix.
std::optional<GeoPosition> find_position(const StateLeaves& reported);
// The same, or the position in the row of the last fix if that is better. The row may be null.
std::optional<GeoPosition> find_position(const StateLeaves& reported, const Bytes* last_fix_row);

// Where a device is now, and the leaves that say so. Both are one leaf for a position in a string.
struct CurrentFix {
  GeoPoint point;
  const StateLeaf* latitude = nullptr;
  const StateLeaf* longitude = nullptr;
  bool is_stand_in = false;  // Set if a pair with a more likely name is stale, and could resume.
};
// Like find_position(), but returns nothing while the fix is lost: neither the last fix nor a pair
// with a less likely name, such as `home.lat`, stands in for it.
std::optional<CurrentFix> find_current_fix(const StateLeaves& reported,
                                           const Bytes* last_fix_row = nullptr);
// Returns the point for new values of those two leaves, or nothing if one is 0 or invalid.
std::optional<GeoPoint> parse_coordinates(BytesView latitude, BytesView longitude);

// Returns true if this change, given as in StateLeaf, can leave a state without its position.
bool can_end_fix(BytesView path, BytesView value);
bool can_end_fix(const StateLeaves& patch);
// Returns true for a coordinate that is 0 or invalid. A geofence must not take it for a place.
bool is_missing_coordinate(const StateLeaf& leaf);

}  // namespace naru::broker
