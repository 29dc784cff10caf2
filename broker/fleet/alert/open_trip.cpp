// broker/fleet/alert/open_trip.cpp
#include "broker/fleet/alert/open_trip.hpp"

#include <array>
#include <utility>

#include "broker/fleet/device/fix_filter.hpp"
#include "broker/text/json/json_object_writer.hpp"
#include "broker/text/json/json_scan.hpp"
#include "broker/text/json/number_text.hpp"
#include "storage/base/invariant.hpp"

namespace naru::broker {
namespace {

// A receiver at rest reports small speeds. Both limits are slow in km/h, mph, knots and m/s.
constexpr double resting_speed_max = 1, moving_speed_min = 3;
// A shorter step counts as drift: unless the speed shows movement, and if it says that the car
// stands.
constexpr double drift_m = 50, drift_at_rest_m = 200;
// How far a vehicle can get before the report that begins its trip. From further away it was
// carried, as on a ferry.
constexpr double lead_in_m_max = 9'000;
// The same after a change of tags, when a longer way may be the last renter's.
constexpr double handover_m_max = 1'000;
// The reports of a backlog can arrive together, and be this far apart.
constexpr std::uint64_t untimed_step_ms = 600'000;

constexpr auto trip_end_names =
    std::to_array<BytesView>({"stopped", "silence", "no_fix", "tags_changed", "requested",
                              "definition_changed", "state_deleted", "rolled_back", "range_ended"});

std::uint64_t longest_millis(std::uint64_t millis, bool is_device_time) {
  return is_device_time ? millis : std::max(millis, untimed_step_ms);
}

std::uint64_t millis_since(WallMillis earlier, const TripSample& sample) {
  return longest_millis(sample.at - std::min(earlier, sample.at), sample.is_device_time);
}

Bytes trip_place_json(const std::optional<GeoPosition>& place) {
  if (!place) return {};
  JsonObjectWriter json;
  json.raw("lat", place->latitude);
  json.raw("lon", place->longitude);
  return json.finish();
}

// An odometer that is far behind the fixes is stuck.
bool is_odometer_behind(const OpenTrip& trip) {
  constexpr std::uint64_t lag_ms_max = 60'000;
  if (!trip.odometer || !trip.last) return false;
  const bool misses_end = trip.odometer->at + lag_ms_max < trip.last->at;
  return trip.distance_mm >
         (misses_end ? 1 : 2) * trip.odometer_mm + trip.unread_mm + odometer_lag_mm_max;
}

void write_trip_measures(const OpenTrip& trip, JsonObjectWriter& json) {
  constexpr std::uint64_t wrapped_min = std::uint64_t{1} << 63;  // After a subtraction below 0.
  NARU_INVARIANT((trip.distance_mm | trip.odometer_mm | trip.unread_mm) < wrapped_min);
  const bool is_by_odometer =
      trip.odometer && !is_odometer_behind(trip) && (trip.odometer_mm != 0 || !trip.last);
  const bool is_known = is_by_odometer || trip.last;
  const std::uint64_t mm = is_by_odometer ? trip.odometer_mm + trip.unread_mm : trip.distance_mm;
  json.number("distance_m", is_known ? (mm + 500) / 1000 : 0);
  json.text("distance_source", is_by_odometer ? "odometer" : is_known ? "positions" : "");
  json.raw("top_speed", trip.top_speed);
  if (!trip.tags.empty()) json.raw("tags", trip.tags);
  if (trip.is_undated) json.raw("undated", "true");
}

// The distance begins at the parking place, and has a fix or a reading that follows the stop.
void write_counted_times(const OpenTrip& trip, WallMillis ended_at, JsonObjectWriter& json) {
  json.number("counted_from", trip.counted_from != 0 ? std::min(trip.counted_from, trip.started_at)
                                                     : trip.started_at);
  json.number("counted_to", std::max({ended_at, trip.last ? trip.last->at : 0,
                                      trip.odometer ? trip.odometer->at : 0}));
}

AlertEvent trip_event(const OpenTrip& trip, BytesView device, WallMillis ended_at, TripEnd reason,
                      bool is_late) {
  ended_at = std::max(ended_at, trip.started_at);
  JsonObjectWriter json;
  json.text("trip", trip.name);
  json.text("device", device);
  json.number("started_at", trip.started_at);
  json.number("ended_at", ended_at);
  write_counted_times(trip, ended_at, json);
  json.raw("start", trip_place_json(trip.start));
  json.raw("end", trip_place_json(trip.last));
  write_trip_measures(trip, json);
  json.text("reason", trip_end_names.at(static_cast<std::size_t>(reason)));
  if (is_late) json.raw("late", "true");
  MeasurementTimes measured = trip.measured;
  measured.add({trip.started_at, ended_at});
  if (trip.last && trip.last->at < trip.started_at) measured.add(trip.last->at);
  return {trip.name,     Bytes{device},       AlertEvent::Kind::trip, ended_at,
          json.finish(), std::move(measured), trip.started_at,        is_late};
}

std::uint64_t millimetres(double metres) {
  return static_cast<std::uint64_t>(std::llround(metres * 1000));
}

// Takes the top speed for metres a second, the largest of the usual units.
bool is_beyond_speed(const OpenTrip& trip, const GeoPosition& from, GeoPoint to,
                     const TripSample& sample) {
  constexpr double slack_m = 500;
  const double seconds = static_cast<double>(millis_since(from.at, sample)) / 1000;
  return !trip.top_speed.empty() &&
         metres_between(from.point(), to) > slack_m + nearest_double(trip.top_speed) * seconds;
}

// A jump that the next fix takes back was a wild fix, although a vehicle could have got there.
void undo_jump(OpenTrip& trip, GeoPosition& last, GeoPoint to, const TripSample& sample) {
  if (!trip.before_jump || to == last.point()) return;
  const GeoPosition before = *trip.before_jump;
  trip.before_jump.reset();
  const double jump = metres_between(before.point(), last.point());
  if (is_beyond_speed(trip, before, to, sample) || 2 * metres_between(before.point(), to) > jump)
    return;
  trip.distance_mm -= std::min(trip.distance_mm, millimetres(jump));
  trip.unread_mm -= std::min(trip.unread_mm, millimetres(jump));
  last = before;
}

// An odometer can count in kilometres. One from before the trip also has the lead-in, which
// can be a dead zone unless the fixes show the vehicle near its parking place.
bool can_rise(const OpenTrip& trip, const OdometerReading& from, std::uint64_t to_mm,
              const TripSample& sample) {
  constexpr std::uint64_t unseen_ms_max = 3'600'000;
  const double slack_m = from.at < trip.started_at ? lead_in_m_max : 1'000;
  const bool is_near = trip.start && trip.start->at < trip.started_at &&
                       std::max(trip.distance_mm, trip.odometer_mm) <= millimetres(handover_m_max);
  const WallMillis left_at =
      trip.started_at - (is_near ? 0 : std::min(trip.started_at, unseen_ms_max));
  const std::uint64_t millis = millis_since(std::max(from.at, left_at), sample);
  return to_mm > from.mm &&
         to_mm - from.mm <= millimetres(slack_m) + longest_drive_mm(millis, sample.is_device_time);
}

// A fall within the trip's own count takes back a spike, unless the odometer has restarted at 0.
void undo_spike(OpenTrip& trip, const OdometerReading& high, const OdometerReading& low,
                const TripSample& sample) {
  const std::uint64_t fall = high.mm - std::min(high.mm, low.mm);
  const bool is_reset = low.mm < fall && can_rise(trip, {0, high.at}, low.mm, sample);
  if (!is_reset && fall <= trip.odometer_mm) trip.odometer_mm -= fall;
}

// A reading close to two fixes belongs to the nearer one.
bool has_read_step(const OpenTrip& trip, const GeoPosition& last, const TripSample& sample) {
  if (!trip.odometer || sample.odometer_mm != trip.odometer->mm) return false;
  if (!sample.is_device_time) return sample.is_odometer_current;
  return (sample.odometer_at >= trip.started_at && is_read_after(last, sample.odometer_at)) ||
         2 * sample.odometer_at >= std::max(last.at, trip.started_at) + sample.position_at;
}

// Returns true if the speed is the new top speed.
bool note_speed(Bytes& top, double speed) {
  if (!top.empty() && speed <= nearest_double(top)) return false;
  top.clear();
  append_json(top, Value::of(speed));
  return true;
}

// Returns false if the step is drift.
bool add_step(OpenTrip& trip, GeoPosition& last, GeoPoint to, const TripSample& sample,
              bool is_stopping) {
  const bool has_speed = sample.speed.is_number();
  const double step = metres_between(last.point(), to);
  const bool is_arrival = is_stopping && !has_speed && trip.distance_mm != 0;
  const bool may_be_drift = step < (sample.is_at_rest() ? drift_at_rest_m : drift_m);
  if (step == 0 || (may_be_drift && !trip.has_moved && !is_arrival)) return false;
  const bool is_driven = last.at < trip.started_at
                             ? step <= lead_in_m_max
                             : can_fly(last.point(), to, millis_since(last.at, sample));
  if (is_driven) {
    trip.distance_mm += millimetres(step);
    if (trip.odometer && !has_read_step(trip, last, sample)) trip.unread_mm += millimetres(step);
    if (last.at >= trip.started_at && is_beyond_speed(trip, last, to, sample))
      trip.before_jump = last;
  } else if (trip.distance_mm == 0) {
    trip.start.reset();
  }
  return true;
}

}  // namespace

bool TripSample::is_at_rest() const {
  return speed.is_number() && std::abs(speed.number()) < resting_speed_max;
}

// The state can have the reading from a late sample, which the trip has skipped. With the time of
// this sample it would pass for newer than the late readings after it, and their way count twice.
OdometerReading TripSample::reading() const {
  return {odometer_mm.value_or(0), is_odometer_current ? at : odometer_at, odometer_source};
}

bool is_read_after(const std::optional<GeoPosition>& fix, WallMillis read_at) {
  return !fix || read_at > fix->at + odometer_age_max;
}

std::uint64_t longest_drive_mm(std::uint64_t millis, bool is_device_time) {
  constexpr std::uint64_t mm_per_ms_max = 150;
  return longest_millis(millis, is_device_time) * mm_per_ms_max;
}

GeoPosition trip_place(GeoPoint point, WallMillis at) {
  GeoPosition place{{}, {}, at};
  append_json(place.latitude, Value::of(point.lat));
  append_json(place.longitude, Value::of(point.lon));
  return place;
}

void raise_speed(Bytes& top, BytesView speed) {
  if (!speed.empty()) note_speed(top, nearest_double(speed));
}

void replace_top_speed(OpenTrip& trip, WallMillis gap_end, BytesView speed) {
  const auto after = std::ranges::find(trip.speeds, gap_end, &SpeedAfterGap::gap_end);
  if (after == trip.speeds.end()) return;
  trip.top_speed = speed;
  raise_speed(trip.top_speed, after->top_speed);
}

bool has_new_reading(const std::optional<OdometerReading>& known, const TripSample& sample) {
  if (!known || known->source != sample.odometer_source) return sample.is_odometer_current;
  return sample.odometer_mm != known->mm &&
         (sample.is_odometer_current || sample.odometer_at > known->at);
}

bool is_unseen_way(const Parking& parking, const TripSample& sample) {
  if (sample.speed.is_number() && std::abs(sample.speed.number()) >= moving_speed_min &&
      !parking.was_cut)
    return false;
  const double limit_m = parking.was_cut ? drift_at_rest_m : handover_m_max;
  if (parking.odometer && parking.odometer->source == sample.odometer_source &&
      sample.odometer_mm > parking.odometer->mm + millimetres(limit_m))
    return true;
  return parking.place && sample.position &&
         metres_between(parking.place->point(), *sample.position) > limit_m;
}

bool has_left(const Parking& parking, const TripSample& sample) {
  return sample.position &&
         (!parking.place || metres_between(parking.place->point(), *sample.position) >= drift_m);
}

bool extend_trip(OpenTrip& trip, const TripSample& sample, bool is_stopping) {
  const bool has_speed = sample.speed.is_number() && std::isfinite(sample.speed.number());
  const bool is_moving = has_speed && std::abs(sample.speed.number()) >= moving_speed_min;
  bool is_changed = has_speed && note_speed(trip.top_speed, sample.speed.number());
  for (SpeedAfterGap& each : trip.speeds) {
    if (has_speed && note_speed(each.top_speed, sample.speed.number())) is_changed = true;
  }
  if (is_moving && !std::exchange(trip.has_moved, true)) is_changed = true;
  if (!sample.position) return is_changed;
  if (trip.last) undo_jump(trip, *trip.last, *sample.position, sample);
  if (trip.last && !add_step(trip, *trip.last, *sample.position, sample, is_stopping)) {
    // A fix within the trip confirms the parking place, so the next step is judged by its time.
    if (trip.last->at >= trip.started_at || sample.position_at < trip.started_at) return is_changed;
    trip.last->at = sample.position_at;
    return true;
  }
  trip.last = trip_place(*sample.position, sample.position_at);
  if (!trip.start) {
    trip.start = trip.last;
    trip.measured = {};
    trip.measured.add(sample.position_at);
    trip.counted_from =
        std::min(trip.odometer ? trip.counted_from : trip.started_at, sample.position_at);
  }
  trip.has_moved = is_moving;
  return true;
}

// A reading that falls, or rises faster than a vehicle drives, does not count. If the next one goes
// on from it, the odometer was reset or has caught up with a way before the trip.
bool read_odometer(OpenTrip& trip, const TripSample& sample) {
  if (!trip.odometer) trip.odometer_mm = trip.distance_mm;
  if (!sample.odometer_mm) return false;
  const OdometerReading reading = sample.reading();
  const std::optional<OdometerReading> known = trip.odometer, odd = trip.odd_odometer;
  if (known && reading.mm == known->mm && trip.last && sample.odometer_at >= trip.last->at)
    return std::exchange(trip.unread_mm, 0) != 0;
  if (!has_new_reading(known, sample) || (odd && reading.mm == odd->mm)) return false;
  if (known && known->source != reading.source) {
    trip.odometer_mm += trip.unread_mm;  // The fixes give the way between two different odometers.
  } else if (known) {
    const bool follows_known = can_rise(trip, *known, reading.mm, sample);
    const bool follows_odd = odd && can_rise(trip, *odd, reading.mm, sample);
    if (follows_odd && (odd->mm > known->mm || !follows_known)) {
      undo_spike(trip, *known, *odd, sample);
      trip.odometer_mm += reading.mm - odd->mm;
    } else if (follows_known) {
      trip.odometer_mm += reading.mm - known->mm;
    } else {
      trip.odd_odometer = reading;
      return true;
    }
  }
  trip.odometer = reading;
  trip.unread_mm = 0;
  trip.odd_odometer.reset();
  return true;
}

void leave_parking(OpenTrip& trip, const Parking& parking, const TripSample& sample) {
  const bool has_same_tags = parking.tags == trip.tags;
  if (parking.place &&
      (has_same_tags || (sample.position && metres_between(parking.place->point(),
                                                           *sample.position) <= handover_m_max))) {
    trip.start = trip.last = parking.place;
    trip.measured.add(parking.place->at);
  }
  const bool is_near = parking.odometer && sample.is_odometer_current &&
                       sample.odometer_mm <= parking.odometer->mm + millimetres(handover_m_max);
  if (has_same_tags || is_near) trip.odometer = parking.odometer;
  trip.counted_from = trip.start || trip.odometer ? parking.seen_at : trip.started_at;
  trip.recorded_until = parking.recorded_until;
}

Parking parking_after(const OpenTrip& trip, bool was_cut) {
  std::optional<OdometerReading> odometer = is_odometer_behind(trip) ? std::nullopt : trip.odometer;
  // The next reading includes the way that the fixes have given to this trip.
  if (odometer && trip.last && trip.unread_mm != 0)
    odometer = {odometer->mm + trip.unread_mm, trip.last->at, odometer->source};
  return {trip.name,          trip.last, odometer, was_cut, trip.tags, measured_until(trip),
          trip.recorded_until};
}

void move_start(OpenTrip& trip, const TripSample& sample) {
  OpenTrip moved{trip.name, trip.definition, trip.started_at};
  moved.heard_at = trip.heard_at;
  moved.tags = trip.tags;
  moved.speeds = std::move(trip.speeds);
  Parking parking{trip.name, {}, {}, false, trip.tags, sample.at, trip.recorded_until};
  if (sample.position) parking.place = trip_place(*sample.position, sample.position_at);
  if (sample.is_odometer_current) parking.odometer = sample.reading();
  leave_parking(moved, parking, sample);
  trip = std::move(moved);
}

WallMillis measured_until(const OpenTrip& trip) {
  const WallMillis fixed_at = trip.last ? trip.last->at : trip.heard_at;
  return std::max(trip.counted_from,
                  trip.odometer ? std::min(trip.odometer->at, fixed_at) : fixed_at);
}

std::optional<bool> stays_put(const OpenTrip& trip, const TripSample& sample, bool is_stopping) {
  if (!trip.last || !sample.position) return std::nullopt;
  return metres_between(trip.last->point(), *sample.position) <
         (is_stopping ? drift_at_rest_m : drift_m);
}

Bytes open_trip_json(const OpenTrip& trip, BytesView device) {
  JsonObjectWriter json;
  json.text("trip", trip.name);
  json.text("device", device);
  json.number("started_at", trip.started_at);
  json.raw("start", trip_place_json(trip.start));
  json.raw("position", trip_place_json(trip.last));
  write_trip_measures(trip, json);
  return json.finish();
}

Bytes present_trip(BytesView json) {
  static const std::array paths = {JsonPath{Bytes{"distance_m"}}};
  std::array<JsonSpan, 1> found;
  Bytes shown{json};
  if (scan_json(json, paths, found) && found[0].kind == JsonSpan::Kind::null)
    shown.replace(static_cast<std::size_t>(found[0].raw.data() - json.data()), found[0].raw.size(),
                  "0");
  return shown;
}

void end_trip(DeviceWatch& watch, BytesView name, BytesView device, TripEnd reason, bool is_late,
              std::optional<WallMillis> stopped_at) {
  const auto trip = std::ranges::find(watch.trips.open, name, &OpenTrip::name);
  NARU_INVARIANT(trip != watch.trips.open.end());
  if (const PendingCondition* const stop = watch.find_pending(trip->definition))
    stopped_at = stop->since;
  const WallMillis moved_at = std::max(trip->heard_at, trip->last ? trip->last->at : 0);
  watch.add_event(trip_event(*trip, device, stopped_at.value_or(moved_at), reason, is_late));
  trip->recorded_until = watch.events.back().at;
  watch.coverage.trips.push_back(
      {{trip->name, trip->counted_from, trip->recorded_until}, trip->started_at});
  watch.cancel(trip->definition);
  watch.parking(trip->name) = parking_after(*trip, !stopped_at);
  watch.trips.open.erase(trip);
  watch.has_changed_trips = true;
}

}  // namespace naru::broker
