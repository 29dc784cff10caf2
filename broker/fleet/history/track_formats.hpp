// broker/fleet/history/track_formats.hpp
//
// Writes a track as GeoJSON (RFC 7946), GPX 1.1 or CSV. No IO. Any thread.
#pragma once

#include "broker/fleet/history/track.hpp"

namespace naru::broker {

struct TrackLayout {
  bool has_segments = false;  // GPX begins a segment after each pause, unless it is thinned.
  bool has_flags = false;     // CSV has a further column for each of track_warnings().
};

struct TrackFormat {
  BytesView name, media_type;
  // REQUIRES: the device's id is UTF-8.
  Bytes (*write)(BytesView device, const DeviceTrack& track, TrackLayout layout);
};

// Returns the reasons why a file of this track lacks points, or has wrong times.
std::vector<HistoryWarning> track_warnings(const DeviceTrack& track);

// Returns null for an unknown name.
const TrackFormat* find_track_format(BytesView name);

}  // namespace naru::broker
