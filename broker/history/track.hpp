// broker/history/track.hpp
//
// TrackBuilder collects a device's positions from samples, and thins them to a number of points.
//
// No IO. One thread at a time. It thins as it goes, and holds at most 30,000 points.
#pragma once

#include "broker/history/sample_reader.hpp"

namespace naru::broker {

struct TrackPoint {
  WallMillis at = 0;
  double lat = 0, lon = 0;
  bool operator==(const TrackPoint&) const = default;
};

struct DeviceTrack {
  std::vector<TrackPoint> points;  // Oldest first.
  bool is_thinned = false;
  bool is_truncated = false;  // Set if not all records were read.
};

// Sorts the points by time and drops repeats. While more than `most` remain, drops the point that
// is closest to the line between its neighbours, and then returns true. REQUIRES: most >= 2.
bool thin_track(std::vector<TrackPoint>& points, std::size_t most);

class TrackBuilder {
 public:
  // Samples may come in any order, unless they have only one coordinate each.
  void add(const TimedSample& sample);
  // REQUIRES: 2 <= points <= history_points_max.
  DeviceTrack finish(std::size_t points);

 private:
  bool note_coordinates(const TimedSample& sample);

  DeviceTrack track_;
  StateLeaves coordinates_;        // The last values whose names can be those of coordinates.
  std::uint64_t updates_ = 0;      // Of coordinates_.
  std::uint8_t rank_ = UINT8_MAX;  // GeoPosition::rank of all points.
  // The coordinate in which alone the last point has moved, if it came without the other one.
  enum class Half : std::uint8_t { none, lat, lon } half_ = Half::none;
};

}  // namespace naru::broker
