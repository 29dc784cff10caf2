// broker/fleet/alert/alert_rows.hpp
//
// The rows that hold a device's open alerts and its trips in progress.
//
// No IO. Values. Their fields are a stored format. Bounded by alerts_max and trips_max entries.
// AlertRow and TripRow are the rows of format version 3. AlertState and TripState replace them, and
// also store the members that the entries' fields() leave out.
#pragma once

#include "broker/fleet/device/geo_position.hpp"
#include "broker/rules/measurement_times.hpp"

namespace naru::broker {

struct OpenAlert {
  Bytes name;
  std::uint64_t definition = 0;  // CompiledDefinition::id.
  bool is_silence = false;
  WallMillis raised_at = 0;
  Bytes values{};                  // A JSON object.
  WallMillis acknowledged_at = 0;  // 0 until it is acknowledged.
  Bytes acknowledged_by{};
  MeasurementTimes measured{};  // Of `values`.
  std::uint64_t on_id = 0;      // CompiledDefinition::on_id.

  template <class Archive>
  void fields(Archive& a) {
    a(name, definition, is_silence, raised_at, values, acknowledged_at, acknowledged_by);
  }
};

// A condition that has become true, and must last before it raises an alert or ends a trip.
struct PendingCondition {
  std::uint64_t definition = 0;
  WallMillis since = 0;
  bool is_unknown = false;         // Set while the condition is null, which completes nothing.
  Bytes values{};                  // At `since`.
  MeasurementTimes measured{};     // Of `values`.
  Bytes alert{};                   // The name of its alert; empty for the stop of a trip.
  std::uint64_t on_id = 0;         // CompiledDefinition::on_id.
  WallMillis unknown_since = 0;    // When `is_unknown` was last set; 0 if not stored.
  std::uint64_t suspended_ms = 0;  // How long it was null before it last became true again.

  WallMillis deadline(std::uint64_t for_ms) const { return since + suspended_ms + for_ms; }

  template <class Archive>
  void fields(Archive& a) {
    a(definition, since, is_unknown, values);
  }
};

// The progress of a long timer, so that a new leader need not start it again.
struct SavedTimer {
  std::uint64_t definition = 0;
  std::uint64_t left_ms = 0;

  template <class Archive>
  void fields(Archive& a) {
    a(definition, left_ms);
  }
};

// A sample's time of measurement, and its message's place among those of the publisher.
struct SampleStamp {
  WallMillis at = 0;
  std::uint64_t epoch = 0, publish = 0;

  template <class Archive>
  void fields(Archive& a) {
    a(at, epoch, publish);
  }
};

// The sample that has last changed an alert or a trip.
struct LastChange {
  std::uint64_t definition = 0;
  SampleStamp sample{};

  template <class Archive>
  void fields(Archive& a) {
    a(definition, sample);
  }
};

struct AlertRow {
  std::vector<OpenAlert> open;  // Sorted by name.
  std::vector<PendingCondition> pending;
  std::vector<SavedTimer> timers;
  // Times cannot order the samples of one millisecond, so their repeats are detected by these.
  std::vector<LastChange> changes;

  bool empty() const {
    return open.empty() && pending.empty() && timers.empty() && changes.empty();
  }
  template <class Archive>
  void fields(Archive& a) {
    a(open, pending, timers, changes);
  }
};

// The feature of a zone that an alert has last found the device in.
struct ZoneVisit {
  std::uint64_t definition = 0;
  Bytes zone, feature;

  template <class Archive>
  void fields(Archive& a) {
    a(definition, zone, feature);
  }
};

struct AlertState : AlertRow {
  std::vector<ZoneVisit> visits;
  // NOLINTNEXTLINE(bugprone-derived-method-shadowing-base-method): the base is the stored part.
  bool empty() const { return AlertRow::empty() && visits.empty(); }
  template <class Archive>
  void fields(Archive& a) {
    AlertRow::fields(a);
    for (OpenAlert& each : open) a(each.measured, each.on_id);
    for (PendingCondition& each : pending)
      a(each.measured, each.alert, each.on_id, each.unknown_since, each.suspended_ms);
    a(visits);
  }
};

struct OdometerReading {
  std::uint64_t mm = 0;
  WallMillis at = 0;         // When it first had this value.
  std::uint64_t source = 0;  // CompiledDefinition::odometer_id.

  template <class Archive>
  void fields(Archive& a) {
    a(mm, at, source);
  }
};

// A trip's top speed since a gap, whose late samples can replace all that came before.
struct SpeedAfterGap {
  WallMillis gap_end = 0;
  Bytes top_speed{};

  template <class Archive>
  void fields(Archive& a) {
    a(gap_end, top_speed);
  }
};

struct OpenTrip {
  Bytes name;
  std::uint64_t definition = 0;
  WallMillis started_at = 0;
  std::optional<GeoPosition> start{};  // Where the device stood, or the trip's first fix.
  std::optional<GeoPosition> last{};   // The distance is measured up to here.
  std::uint64_t distance_mm = 0;
  Bytes top_speed{};            // A JSON number, or empty.
  bool has_moved = false;       // Set if a speed at or after `last` has shown movement.
  MeasurementTimes measured{};  // Of `start`, which can be older than the trip.
  WallMillis heard_at = 0;  // The last sample that has shown the trip to go on; 0 if not stored.
  std::optional<OdometerReading> odometer{};
  std::optional<OdometerReading> odd_odometer{};  // A jump, until the next reading explains it.
  std::uint64_t odometer_mm = 0;  // By the odometer, and by the fixes before its first reading.
  std::optional<GeoPosition>
      before_jump{};              // Set while `last` is further from it than speeds explain.
  Bytes tags{};                   // A JSON object; empty if the definition carries none.
  std::uint64_t unread_mm = 0;    // By the fixes after the odometer's last reading.
  WallMillis counted_from = 0;    // Its distance includes the way since this time.
  WallMillis recorded_until = 0;  // The end of the trip before it.
  std::vector<SpeedAfterGap> speeds{};
  bool is_undated = false;  // Set by its first sample with SampleNote::is_undated.

  template <class Archive>
  void fields(Archive& a) {
    a(name, definition, started_at, start, last, distance_mm, top_speed, has_moved);
  }
};

struct TripRow {
  std::vector<OpenTrip> open;

  bool empty() const { return open.empty(); }
  template <class Archive>
  void fields(Archive& a) {
    a(open);
  }
};

// Where a device stands between the trips of one definition.
struct Parking {
  Bytes name;
  std::optional<GeoPosition> place{};
  std::optional<OdometerReading> odometer{};
  // Set if the last trip has ended while `begin` held; cleared when that no longer holds. Values
  // that are merely left over begin no trip meanwhile.
  bool was_cut = false;
  Bytes tags{};  // As in OpenTrip, at the last report from there.
  // The last time at which `place` and `odometer` were both known to hold. It is written with other
  // changes and at the end of each gap.
  WallMillis seen_at = 0;
  WallMillis recorded_until = 0;  // The end of the last trip.
  WallMillis erased_until = 0;    // The end of the range whose erasure has taken `place`, or 0.

  template <class Archive>
  void fields(Archive& a) {
    a(name, place, odometer, was_cut, tags, seen_at, recorded_until, erased_until);
  }
};

struct TripState : TripRow {
  std::vector<Parking> parked;
  // NOLINTNEXTLINE(bugprone-derived-method-shadowing-base-method): the base is the stored part.
  bool empty() const { return TripRow::empty() && parked.empty(); }
  template <class Archive>
  void fields(Archive& a) {
    TripRow::fields(a);
    for (OpenTrip& each : open)
      a(each.measured, each.heard_at, each.odometer, each.odd_odometer, each.odometer_mm,
        each.before_jump, each.tags, each.unread_mm, each.counted_from, each.recorded_until,
        each.speeds, each.is_undated);
    a(parked);
  }
};

}  // namespace naru::broker
