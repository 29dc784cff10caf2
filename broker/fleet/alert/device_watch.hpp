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
};

// Describes a sample that was just merged into the reported state.
struct SampleNote {
  SampleStamp stamp;
  bool is_will = false;       // A will ends no silence.
  bool is_in_doubt = false;   // Set if a node has sent the message again.
  bool is_duplicate = false;  // Set if its PUBLISH had the DUP flag.
};

struct WatchTimer {
  std::uint64_t definition = 0;
  UptimeMillis deadline = 0;
  UptimeMillis save_at = 0;
};

struct DeviceWatch {
  AlertRow alerts;
  TripRow trips;
  std::vector<WatchTimer> timers;
  std::vector<AlertEvent> events;
  std::size_t event_bytes = 0;
  // Each is set when its row has to be written.
  bool has_changed_alerts = false, has_changed_trips = false;

  // Starts the timer unless it runs. Returns true if its deadline has come.
  bool run_timer(std::uint64_t definition, std::uint64_t duration_ms, UptimeMillis now);
  void stop_timer(std::uint64_t definition);
  UptimeMillis next_wake() const;
  // Removes the definition's pending condition and its timer.
  void cancel(std::uint64_t definition);

  void add_event(AlertEvent event);
  void note_change(std::uint64_t definition, const SampleStamp& sample);
  bool is_repeat(std::uint64_t definition, const SampleNote& sample) const;
  // Returns false for a sample of a batch that only the samples after it should speak for.
  // `is_known_time` says that the state had values of its time or later before the batch.
  bool counts_sample(const Report& batch, std::size_t index, bool is_known_time) const;
};

}  // namespace naru::broker
