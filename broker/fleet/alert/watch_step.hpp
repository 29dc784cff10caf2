// broker/fleet/alert/watch_step.hpp
//
// WatchStep decides a device's alerts and trips for one sample, or for the passing of time. The
// lanes and the trials both use it.
//
//   closed --when is true--> pending --it has lasted--> open --clear is true--> closed
//
// Every alert starts closed. A value holds until it is replaced, and a null condition changes
// nothing. A sample is late for a definition if that reads a newer value.
//
// No IO. Lives for one call, and borrows all that it is given.
#pragma once

#include <boost/container/small_vector.hpp>

#include "broker/fleet/alert/alert_set.hpp"
#include "broker/fleet/alert/device_watch.hpp"
#include "broker/fleet/alert/state_reading.hpp"
#include "broker/fleet/device/state_expression.hpp"

namespace naru::broker {

struct WatchContext {
  const AlertSet& set;
  BytesView device;
  ConditionContext conditions;
  WallMillis wall = 0;
  UptimeMillis uptime = 0;
  bool is_set_confirmed = true;  // If not, the entries of unknown definitions are left alone.
};

class WatchStep {
 public:
  WatchStep(const WatchContext& context, const StateReading& reading, DeviceWatch& watch)
      : context_(context),
        reading_(reading),
        watch_(watch),
        scope_(context.device, context.conditions, reading.position(), true) {}

  void on_sample(const SampleNote& sample);
  // Runs the timers. Afterwards, DeviceWatch::next_wake() is in the future.
  void on_time();

 private:
  using Truth = std::optional<bool>;

  void run();
  void retire_definitions();
  // Makes this the definition that the functions below work on. Returns its newest input's time.
  WallMillis select(const CompiledDefinition& definition);
  Truth test(const std::optional<Expression>& condition);
  Bytes describe_values() const;
  MeasurementTimes times_of_values() const;

  // Returns the pending condition if it had lasted before this step, and removes it.
  std::optional<PendingCondition> take_lasted();
  // Follows the condition for this sample. Returns since when it holds, once it has lasted.
  std::optional<WallMillis> follow(Truth condition, const SampleNote& sample);

  void step_alert();
  void step_silence();
  void step_trip();
  void raise(WallMillis at, Bytes values, MeasurementTimes measured);
  void clear(std::vector<OpenAlert>::iterator open);
  void measure(OpenTrip& trip, WallMillis at, bool is_stopping);

  WatchContext context_;
  const StateReading& reading_;
  DeviceWatch& watch_;
  DeviceScope scope_;
  const SampleNote* sample_ = nullptr;  // Null in on_time().
  const CompiledDefinition* definition_ = nullptr;
  boost::container::small_vector<JsonSpan, 8> values_;  // Of definition_.
};

// Returns the event of a clear that no report has caused.
AlertEvent forced_clear_event(const OpenAlert& alert, BytesView device, WallMillis now,
                              BytesView reason);
// Clears all alerts and ends all trips of a device whose state is deleted.
void close_watch(DeviceWatch& watch, BytesView device, WallMillis now);

}  // namespace naru::broker
