// broker/fleet/history/track_formats.cpp
#include "broker/fleet/history/track_formats.hpp"

#include <array>
#include <charconv>

#include "broker/text/time_text.hpp"

namespace naru::broker {
namespace {

// GPX allows no exponent. Nine decimals are a tenth of a millimetre.
Bytes decimal_degrees(double degrees) {
  std::array<char, 32> digits{};
  Bytes text{digits.data(), std::to_chars(digits.data(), digits.data() + digits.size(), degrees,
                                          std::chars_format::fixed, 9)
                                .ptr};
  text.resize(text.find_last_not_of('0') + 1);
  if (text.ends_with('.')) text.pop_back();
  return text;
}

Bytes track_geojson(BytesView device, const DeviceTrack& track, TrackLayout /*layout*/) {
  Bytes coordinates, times;
  const auto add = [&](const TrackPoint& point) {
    coordinates.append(times.empty() ? "[" : ",[").append(decimal_degrees(point.lon)).append(",");
    coordinates.append(decimal_degrees(point.lat)).append("]");
    times.append(times.empty() ? "" : ",").append(std::to_string(point.at));
  };
  for (const TrackPoint& point : track.points) add(point);
  if (track.points.size() == 1) add(track.points.front());  // A LineString needs two positions.
  Bytes out = R"({"type":"Feature","geometry":{"type":"LineString","coordinates":[)" + coordinates +
              R"(]},"properties":{"device":)";
  append_json_text(out, device);
  return out + R"(,"times":[)" + times + R"(],"thinned":)" + (track.is_thinned ? "true" : "false") +
         R"(,"truncated":)" + (track.is_truncated ? "true}}" : "false}}");
}

// XML has no way to write most control characters, U+FFFE and U+FFFF.
void append_xml_text(Bytes& out, BytesView text) {
  for (const char each : text) {
    if (each == '<' || each == '>' || each == '&') {
      out.append("&#").append(std::to_string(int{each})).append(";");
    } else {
      out += static_cast<unsigned char>(each) < ' ' ? ' ' : each;
    }
    if (out.ends_with("\xef\xbf\xbe") || out.ends_with("\xef\xbf\xbf")) out.back() = '\xbd';
  }
}

Bytes track_gpx(BytesView device, const DeviceTrack& track, TrackLayout layout) {
  Bytes out = R"(<?xml version="1.0" encoding="UTF-8"?>
<gpx version="1.1" creator="Naru" xmlns="http://www.topografix.com/GPX/1/1">
<trk><name>)";
  append_xml_text(out, device);
  out += "</name>";
  Bytes notes;
  if (track.is_thinned) notes = "thinned to " + std::to_string(track.points.size()) + " points";
  for (const HistoryWarning& warning : track.warnings.list())
    notes.append(notes.empty() ? "" : "; ").append(warning.text);
  if (!notes.empty()) out.append("<desc>").append(notes).append("</desc>");
  out += "<trkseg>\n";
  constexpr WallMillis pause_max = 15 * 60'000;  // Between the points of one segment.
  WallMillis previous = 0;
  for (const TrackPoint& point : track.points) {
    if (layout.has_segments && !track.is_thinned && previous != 0 &&
        point.at > previous + pause_max)
      out += "</trkseg><trkseg>\n";
    previous = point.at;
    out.append("<trkpt lat=\"").append(decimal_degrees(point.lat)).append("\" lon=\"");
    out.append(decimal_degrees(point.lon == 180 ? -180 : point.lon)).append("\"><time>");
    append_iso_time(out, static_cast<std::int64_t>(point.at), 0);
    out += "</time></trkpt>\n";
  }
  return out + "</trkseg></trk>\n</gpx>\n";
}

Bytes track_csv(BytesView /*device*/, const DeviceTrack& track, TrackLayout layout) {
  Bytes out = "time,lat,lon", flags;
  if (layout.has_flags) {
    for (const HistoryWarning& warning : track_warnings(track)) {
      out.append(",").append(warning.column);
      flags += ",true";
    }
  }
  out += '\n';
  for (const TrackPoint& point : track.points) {
    append_iso_time(out, static_cast<std::int64_t>(point.at), 0);
    out.append(",").append(decimal_degrees(point.lat));
    out.append(",").append(decimal_degrees(point.lon));
    out.append(flags).append("\n");
  }
  return out;
}

constexpr std::array track_formats{TrackFormat{"geojson", "application/geo+json", track_geojson},
                                   TrackFormat{"gpx", "application/gpx+xml", track_gpx},
                                   TrackFormat{"csv", "text/csv", track_csv}};

}  // namespace

std::vector<HistoryWarning> track_warnings(const DeviceTrack& track) {
  std::vector<HistoryWarning> warnings = track.warnings.list();
  if (track.is_thinned) warnings.insert(warnings.begin(), thinned_warning);
  return warnings;
}

const TrackFormat* find_track_format(BytesView name) {
  for (const TrackFormat& format : track_formats) {
    if (format.name == name) return &format;
  }
  return nullptr;
}

}  // namespace naru::broker
