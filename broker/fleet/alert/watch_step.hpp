// broker/fleet/alert/watch_step.hpp
//
// WatchStep runs all alerts and trips of a device for one sample, or for the passing of time. The
// lanes, the trials and the gaps all use it.
//
// A sample is late for a definition if that reads a newer value, or if a gap has taken it. It is
// skipped here, and backlog_step.hpp deals with it.
//
// No IO. Lives for one call, and borrows all that it is given.
#pragma once

#include "broker/fleet/alert/definition_step.hpp"

namespace naru::broker {

class WatchStep {
 public:
  WatchStep(const WatchContext& context, const StateReading& reading, DeviceWatch& watch)
      : context_(context), reading_(reading), watch_(watch) {}

  void on_sample(const SampleNote& sample);
  // Does only what the time until a sample at `at` would do, with the values from before it.
  void on_pause(WallMillis at);
  // Runs the timers. Afterwards, DeviceWatch::next_wake() is in the future.
  void on_time();

 private:
  void run(const SampleNote* sample, bool applies_values);
  void run_definition(DefinitionStep& step, const CompiledDefinition& definition,
                      bool applies_values);
  bool is_concerned(const CompiledDefinition& definition) const;
  void retire_definitions(DefinitionStep& step);
  bool is_retired(std::uint64_t definition) const {
    return context_.set.find(definition) == nullptr;
  }
  // An open alert or trip outlasts the time in which this node cannot load its definition.
  bool is_retired(std::uint64_t definition, const Bytes& name) const;
  void retire_alerts(DefinitionStep& step);
  void retire_trips(DefinitionStep& step);
  void resume_pending(DefinitionStep& step);

  WatchContext context_;
  const StateReading& reading_;
  DeviceWatch& watch_;
};

// Clears all alerts and ends all trips of a device whose state is deleted.
void close_watch(DeviceWatch& watch, BytesView device, WallMillis now);

}  // namespace naru::broker
