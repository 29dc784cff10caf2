// broker/fleet/history/track.hpp
//
// TrackBuilder collects a device's fixes from samples, and thins them to a number of points.
//
// No IO. One thread at a time. It thins as it goes, and holds at most 30,000 points for each
// GeoPosition::rank, and 8 MiB of samples.
#pragma once

#include <map>
#include <set>

#include "broker/fleet/device/fix_filter.hpp"
#include "broker/fleet/history/sample_reader.hpp"
#include "broker/text/history_warning.hpp"

namespace naru::broker {

struct TrackPoint {
  WallMillis at = 0;
  double lat = 0, lon = 0;
  // Set if it has a time of the device's clock, and came without an earlier fix to be judged by.
  bool is_unchecked = false;

  bool operator==(const TrackPoint& other) const {
    return at == other.at && lat == other.lat && lon == other.lon;
  }
};

struct DeviceTrack {
  std::vector<TrackPoint> points;  // Oldest first.
  bool is_thinned = false;
  bool is_truncated = false;  // Set if not all records were read.
  HistoryWarnings warnings{};
};

// Sorts the points by time and drops repeats. While more than `most` remain, drops the point that
// is closest to the line between its neighbours, and then returns true. REQUIRES: most >= 2.
bool thin_track(std::vector<TrackPoint>& points, std::size_t most);

class TrackBuilder {
 public:
  // Samples may come in any order.
  void add(const TimedSample& sample);
  // REQUIRES: 2 <= points <= history_points_max.
  DeviceTrack finish(std::size_t points);

 private:
  // The positions of one rank.
  struct Source {
    std::vector<TrackPoint> points;
    std::set<WallMillis> minutes;  // The start of each minute with a point, also a thinned one.
    std::optional<GeoPosition> coordinates;  // Of the last sample.
    FixFilter fixes;
    bool is_thinned = false;

    void add_newest_fix(WallMillis now, bool is_unchecked = false);
  };

  void add_waiting();
  void add_position(const TimedSample& sample);
  bool note_coordinates(const TimedSample& sample);
  // Returns true if a source with a more likely name has a point near enough in time.
  bool is_outranked(const TrackPoint& point, std::uint8_t rank) const;

  std::map<std::uint8_t, Source> sources_;  // By GeoPosition::rank.
  StateLeaves coordinates_;    // The last values whose names can be those of coordinates.
  std::uint64_t updates_ = 0;  // Of coordinates_.
  WallMillis updated_at_ = 0;  // The time of the last sample in coordinates_.
  // From a lone coordinate on, samples wait here to be paired in the order of their times.
  std::vector<TimedSample> waiting_;
  std::size_t waiting_bytes_ = 0;
};

}  // namespace naru::broker
