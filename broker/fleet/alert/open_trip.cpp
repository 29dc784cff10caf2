// broker/fleet/alert/open_trip.cpp
#include "broker/fleet/alert/open_trip.hpp"

#include <utility>

#include "broker/text/json/json_object_writer.hpp"
#include "broker/text/json/number_text.hpp"

namespace naru::broker {
namespace {

// A receiver at rest reports small speeds. This is below walking pace in km/h, mph, knots and m/s.
constexpr double moving_speed_min = 1;
// A shorter step counts as drift: if the speed is unknown, and if it says that the car stands.
constexpr double drift_without_speed_m = 50, drift_at_rest_m = 200;

GeoPosition trip_place(GeoPoint point, WallMillis at) {
  GeoPosition place{{}, {}, at};
  append_json(place.latitude, Value::of(point.lat));
  append_json(place.longitude, Value::of(point.lon));
  return place;
}

Bytes trip_place_json(const std::optional<GeoPosition>& place) {
  if (!place) return {};
  JsonObjectWriter json;
  json.raw("lat", place->latitude);
  json.raw("lon", place->longitude);
  return json.finish();
}

bool raise_top_speed(OpenTrip& trip, const Value& speed) {
  if (!speed.is_number() || !std::isfinite(speed.number())) return false;
  if (!trip.top_speed.empty() && speed.number() <= nearest_double(trip.top_speed)) return false;
  trip.top_speed.clear();
  append_json(trip.top_speed, Value::of(speed.number()));
  return true;
}

}  // namespace

bool extend_trip(OpenTrip& trip, const TripSample& sample) {
  const bool has_speed = sample.speed.is_number();
  const bool is_moving = has_speed && std::abs(sample.speed.number()) >= moving_speed_min;
  bool is_changed = raise_top_speed(trip, sample.speed);
  if (is_moving && !std::exchange(trip.has_moved, true)) is_changed = true;
  if (!sample.position) return is_changed;
  if (trip.last) {
    const double step = metres_between({trip.last->lat(), trip.last->lon()}, *sample.position);
    const bool is_arrival = sample.is_stopping && !has_speed && trip.distance_mm != 0;
    const bool may_be_drift = step < (has_speed ? drift_at_rest_m : drift_without_speed_m);
    if (step == 0 || (may_be_drift && !trip.has_moved && !is_arrival)) return is_changed;
    trip.distance_mm += static_cast<std::uint64_t>(std::llround(step * 1000));
  }
  trip.last = trip_place(*sample.position, sample.at);
  if (!trip.start) trip.start = trip.last;
  trip.has_moved = is_moving;
  return true;
}

AlertEvent trip_event(const OpenTrip& trip, BytesView device, WallMillis ended_at) {
  ended_at = std::max(ended_at, trip.started_at);
  JsonObjectWriter json;
  json.text("trip", trip.name);
  json.text("device", device);
  json.number("started_at", trip.started_at);
  json.number("ended_at", ended_at);
  json.raw("start", trip_place_json(trip.start));
  json.raw("end", trip_place_json(trip.last));
  json.number("distance_m", (trip.distance_mm + 500) / 1000);
  json.raw("top_speed", trip.top_speed);
  MeasurementTimes measured = trip.measured;
  measured.add({trip.started_at, ended_at});
  return {trip.name, Bytes{device}, AlertEvent::Kind::trip,
          ended_at,  json.finish(), std::move(measured)};
}

}  // namespace naru::broker
