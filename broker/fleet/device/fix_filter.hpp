// broker/fleet/device/fix_filter.hpp
//
// FixFilter answers where a device is, for the map, tracks, zones, guards and trips. The state
// keeps the coordinates as they were reported. They are no fix while
//
//   - the tracker calls them invalid;
//   - no ground vehicle could have reached them from the last fix, until the next report agrees;
//   - only one of them is new, and the other one may be about to follow.
//
// Distances are judged only between times of the device's clock. Times of arrival say nothing about
// a backlog.
//
// No IO. Values. `last` and the FixDoubtRow are each stored in a row beside the state.
#pragma once

#include "broker/fleet/device/geo_position.hpp"

namespace naru::broker {

// Each returns true if something that fast can get from one point to the other in this time.
bool can_drive(GeoPoint from, GeoPoint to, std::uint64_t millis);
bool can_fly(GeoPoint from, GeoPoint to, std::uint64_t millis);

// Why coordinates are no fix. Its fields are a stored format.
struct FixDoubt {
  enum class Kind : std::uint8_t { invalid, unreachable, only_latitude, only_longitude };

  Kind kind = Kind::invalid;
  WallMillis at = 0;  // As in their GeoPosition.

  bool is_half() const { return kind == Kind::only_latitude || kind == Kind::only_longitude; }
  template <class Archive>
  void fields(Archive& a) {
    a(kind, at);
  }
};

// The members of FixFilter with these names. Its fields are a stored format.
struct FixDoubtRow {
  std::optional<FixDoubt> doubt;
  std::optional<StateLeaf> late_half;

  // Returns an empty string if there is nothing to store.
  Bytes encode() const;
  template <class Archive>
  void fields(Archive& a) {
    a(doubt, late_half);
  }
};

struct FixFilter {
  // How the time of a patch is known.
  enum class Timing : std::uint8_t { request, arrival, device_clock };
  static constexpr WallMillis any_later_time = UINT64_MAX;

  std::optional<GeoPosition> last;  // A fix from before the present coordinates.
  std::optional<FixDoubt> doubt;
  std::optional<StateLeaf> late_half{};  // A late coordinate that waits for the other one.

  // Either row may be null.
  static FixFilter decode(const Bytes* last_fix_row, const Bytes* doubt_row);

  // Call for a patch that can change the coordinates, with their values before and after it.
  void note(const std::optional<GeoPosition>& before, const std::optional<GeoPosition>& after,
            const StateLeaves& patch, WallMillis at, Timing timing);
  // Call after note(), with the merged state. That keeps newer coordinates even if they are no fix,
  // so a late patch can have the newest fix.
  void note_late(const StateSection& reported, const std::optional<GeoPosition>& after,
                 const StateLeaves& patch, WallMillis at, Timing timing);

  // Returns the newest fix, however old: the coordinates, or else `last`.
  std::optional<GeoPosition> newest(std::optional<GeoPosition> coordinates, WallMillis now) const;
  // Returns nothing unless the reported coordinates are a fix.
  std::optional<CurrentFix> current(const StateLeaves& reported, WallMillis now) const;
  // Returns true while one coordinate waits for the other. The device is still at `last` then.
  bool awaits_pair(WallMillis now) const;

 private:
  bool doubts(WallMillis coordinates_at, WallMillis now) const;
};

// Checks cheaply that a report only moves the coordinates a little, so that FixFilter::note() would
// have nothing to do. That does not hold while the filter has a doubt.
class OrdinaryMove {
 public:
  // Call for each value that replaces another. `millis` is the time between them by the device's
  // clock, if it has one. Returns false if the report is not ordinary.
  bool add(BytesView path, BytesView old_value, BytesView value,
           std::optional<std::uint64_t> millis);
  // Returns false if one coordinate has come without the other.
  bool is_complete() const { return has_latitude_ == has_longitude_; }
  bool has_coordinates() const { return has_latitude_ || has_longitude_; }

 private:
  bool has_latitude_ = false, has_longitude_ = false;
};

}  // namespace naru::broker
