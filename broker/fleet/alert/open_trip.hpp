// broker/fleet/alert/open_trip.hpp
//
// Measures a trip in progress, and writes its record. Pure functions. Any thread.
#pragma once

#include "broker/fleet/alert/device_watch.hpp"
#include "broker/rules/value.hpp"

namespace naru::broker {

struct TripSample {
  WallMillis at = 0;
  bool is_device_time = false;
  std::optional<GeoPoint> position;
  WallMillis position_at = 0;
  Value speed;  // Null unless it is recent.
  std::optional<std::uint64_t> odometer_mm;
  bool is_odometer_current = false;  // If not, no distance is measured from this reading.
  WallMillis odometer_at = 0;
  std::uint64_t odometer_source = 0;

  // Returns true if it has a speed, and that is no more than a receiver at rest reports.
  bool is_at_rest() const;
  OdometerReading reading() const;
};

enum class TripEnd : std::uint8_t {
  stopped,
  silence,
  no_fix,
  tags_changed,
  requested,
  definition_changed,
  state_deleted,
  rolled_back,
  range_ended,  // Only for the drives of a distance.
};

inline constexpr WallMillis odometer_age_max =
    5'000;  // A reading can come in a message of its own.
// An odometer that lacks more than this, and half of the way by the fixes, is stuck.
inline constexpr std::uint64_t odometer_lag_mm_max = 1'000'000;

// Returns true if the reading can include a part of the way from this fix to the next one. The
// fixes then add none of that way to a trip by the odometer, or it would count twice.
bool is_read_after(const std::optional<GeoPosition>& fix, WallMillis read_at);
// Returns the longest way that a vehicle can drive between two samples that are so far apart.
std::uint64_t longest_drive_mm(std::uint64_t millis, bool is_device_time);

// Each returns false if the sample has changed nothing, as for a parked car whose position drifts.
// `is_stopping` is set for the sample at which `end` becomes true.
bool extend_trip(OpenTrip& trip, const TripSample& sample, bool is_stopping);
// Call after extend_trip().
bool read_odometer(OpenTrip& trip, const TripSample& sample);
// Starts a new trip at the parking place, unless the way from there may belong to other tags.
void leave_parking(OpenTrip& trip, const Parking& parking, const TripSample& sample);
// Returns where the next trip starts if this one ends now.
Parking parking_after(const OpenTrip& trip, bool was_cut);
// Makes the trip count from this sample, which is older than the trip.
void move_start(OpenTrip& trip, const TripSample& sample);
// Returns the time of the older of the fix and the reading from which the trip measures on.
WallMillis measured_until(const OpenTrip& trip);
// Returns whether the fix is within the drift around the last one, or nothing without both.
std::optional<bool> stays_put(const OpenTrip& trip, const TripSample& sample, bool is_stopping);
// Keeps the higher one. `speed` is a JSON number, or empty.
void raise_speed(Bytes& top, BytesView speed);
// Makes `speed` the top speed up to the end of a gap, if the trip was open then.
void replace_top_speed(OpenTrip& trip, WallMillis gap_end, BytesView speed);

// Returns true if the sample's position is beyond the drift around the parking place.
bool has_left(const Parking& parking, const TripSample& sample);
// Returns true if the sample has another reading, which is not left over from before `known`.
bool has_new_reading(const std::optional<OdometerReading>& known, const TripSample& sample);
// Returns true if the vehicle stands further from its parking place than manoeuvring explains.
bool is_unseen_way(const Parking& parking, const TripSample& sample);
GeoPosition trip_place(GeoPoint point, WallMillis at);

// Returns the JSON object that lists the trip while it is open.
Bytes open_trip_json(const OpenTrip& trip, BytesView device);
// Returns a record of the trips' stream as users get it. Release 0.4.0 has stored an unknown
// distance as null, which becomes 0.
Bytes present_trip(BytesView json);
// Emits the trip's record and removes the trip. It ends at its stop if it has one, and else at the
// last sample that has shown it to go on. `stopped_at` is for a stop that is not pending.
void end_trip(DeviceWatch& watch, BytesView name, BytesView device, TripEnd reason, bool is_late,
              std::optional<WallMillis> stopped_at = {});

}  // namespace naru::broker
