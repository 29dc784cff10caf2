// broker/fleet/history/track_formats.hpp
//
// Writes a track as GeoJSON (RFC 7946), GPX 1.1 or CSV. No IO. Any thread.
#pragma once

#include "broker/fleet/history/track.hpp"

namespace naru::broker {

struct TrackFormat {
  BytesView name, media_type;
  // REQUIRES: the device's id is UTF-8.
  Bytes (*write)(BytesView device, const DeviceTrack& track);
};

// Returns null for an unknown name.
const TrackFormat* find_track_format(BytesView name);

}  // namespace naru::broker
