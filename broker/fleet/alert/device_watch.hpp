// broker/fleet/alert/device_watch.hpp
//
// DeviceWatch is all that alerts and trips know about one device, with the events that are not
// written yet. A caller loads it, applies steps (watch_step.hpp), and writes it or drops it whole.
//
// Timers run on uptime, which passes only while the lane can take reports.
//
// No IO. A value. Bounded by the number of definitions, and by counts_sample().
#pragma once

#include "broker/fleet/alert/alert_rows.hpp"

namespace naru::broker {

struct Report;

using UptimeMillis = std::uint64_t;
inline constexpr UptimeMillis never_wakes = ~UptimeMillis{0};

struct AlertEvent {
  enum class Kind : std::uint8_t { cleared, raised, trip };  // In their order at one time.

  Bytes name, device;
  Kind kind = Kind::raised;
  WallMillis at = 0;
  Bytes json;
  MeasurementTimes measured{};  // Of the values and positions in `json`.
  WallMillis started_at = 0;    // Of a trip.
  bool is_late = false;         // Set if it comes from samples that arrived after newer ones.

  // A Gap stores an event until the one that reverses it is known.
  template <class Archive>
  void fields(Archive& a) {
    a(name, device, kind, at, json, measured, is_late);
  }
};

// Describes a sample that was just merged into the reported state.
struct SampleNote {
  enum class Kind : std::uint8_t {
    report,
    will,     // Ends no silence.
    request,  // Of a backend. Ends no silence either.
    tags,     // Only the device's tags have changed.
    ignored,  // Late. It shows only that the device is not silent.
  };

  SampleStamp stamp;
  Kind kind = Kind::report;
  bool is_in_doubt = false;     // Set if a node has sent the message again.
  bool is_duplicate = false;    // Set if its PUBLISH had the DUP flag.
  bool is_device_time = false;  // Set if its time comes from the device's clock.
  bool is_undated = false;      // Set if its gateway knows only that it is not newer than its time.
  bool repeats_time = false;    // Set if it replaces values of its own time.
  // Set if it does so with news, and some time after them. It is dated at its arrival then.
  bool is_heartbeat = false;
  std::uint64_t batch_ms = 0;              // From the first to the last sample of its message.
  std::vector<std::uint64_t> taken_for{};  // The definitions for which a gap has taken it.

  // Sets `repeats_time` and `is_heartbeat`. The state was last written `pause_ms` ago.
  void compare(const ReplacedValues& replaced, std::uint64_t pause_ms);
};

struct WatchTimer {
  std::uint64_t definition = 0;
  UptimeMillis deadline = 0;
  UptimeMillis save_at = 0;
};

// A stretch of time of one alert or trip. Its fields are a stored format.
struct WatchSpan {
  Bytes name;
  WallMillis from = 0, to = 0;

  template <class Archive>
  void fields(Archive& a) {
    a(name, from, to);
  }
};

// What the steps have counted for good, and what they could not count. BacklogStep takes it.
struct Coverage {
  struct Trip {
    WatchSpan way;
    WallMillis started_at = 0;
  };

  std::vector<Trip> trips;
  std::vector<WatchSpan> raises;     // The `for` of each raised alert.
  std::vector<WatchSpan> unseen;     // Ways between two samples that no trip has counted.
  std::vector<WallMillis> left_out;  // The times of samples.

  bool empty() const {
    return trips.empty() && raises.empty() && unseen.empty() && left_out.empty();
  }
  // Counts the sample once for all definitions, and not at all if it is known to be resent.
  void leave_out(const SampleNote& sample);
};

struct DeviceWatch {
  AlertState alerts;
  TripState trips;
  std::vector<WatchTimer> timers{};
  UptimeMillis batch_due = 0;  // No `for` ends by its timer before the next batch is overdue.
  std::vector<AlertEvent> events{};
  std::size_t event_bytes = 0;
  Coverage coverage{};
  // Each is set when its row has to be written.
  bool has_changed_alerts = false, has_changed_trips = false;
  std::uint64_t longest_step_ms = 0;  // Between two fixes that a trip has just measured.

  // Starts the timer unless it runs. Returns true if its deadline has come.
  bool run_timer(std::uint64_t definition, std::uint64_t duration_ms, UptimeMillis now);
  void stop_timer(std::uint64_t definition);
  UptimeMillis next_wake() const;
  // Removes the definition's pending condition and its timer.
  void cancel(std::uint64_t definition);

  // Each returns null if there is none.
  PendingCondition* find_pending(std::uint64_t definition);
  OpenTrip* find_trip(BytesView name);
  // Adds one if there is none.
  Parking& parking(BytesView name);

  void add_event(AlertEvent event);
  void note_change(std::uint64_t definition, const SampleStamp& sample);
  WallMillis last_change_at(std::uint64_t definition) const;  // 0 if there was none.
  bool is_repeat(std::uint64_t definition, const SampleNote& sample) const;
  // Returns false for a sample of a batch that only the samples after it should speak for.
  // `is_known_time` says that the state had values of its time or later before the batch.
  bool counts_sample(const Report& batch, std::size_t index, bool is_known_time) const;
};

}  // namespace naru::broker
