// broker/fleet/alert/definition_step.hpp
//
// DefinitionStep is one alert or trip looking at one device, for one sample or for the passing of
// time. It evaluates the definition's expressions and follows its `for`. What that means for an
// alert is in alert_step.hpp, and for a trip in trip_step.hpp.
//
// watch_condition.hpp says when a condition is null. A null condition changes nothing.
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
  const Bytes* tag_history_row = nullptr;
  // Set for the late samples of a gap, to the definitions that it is a gap of.
  const std::vector<std::uint64_t>* late_for = nullptr;

  bool is_late() const { return late_for != nullptr; }
};

class DefinitionStep {
 public:
  using Truth = std::optional<bool>;

  // `sample` is null when only time passes.
  DefinitionStep(const WatchContext& its_context, const StateReading& its_reading,
                 DeviceWatch& its_watch, const SampleNote* its_sample);

  // Makes this the definition that the functions below work on. Returns its newest input's time.
  WallMillis select(const CompiledDefinition& definition);
  const CompiledDefinition& definition() const { return *definition_; }
  // Returns the time that events get: the sample's, or else the present.
  WallMillis now() const;

  Truth test(const std::optional<WatchCondition>& condition);
  // Returns true if a field of the conditions was reported as null, and that null is a value.
  bool has_null_value() const;
  Value evaluate(const std::optional<Expression>& expression);
  const std::optional<DeviceScope::Lookup>& nearest_zone() const { return scope_.nearest_zone(); }
  // Returns the inputs as a JSON object.
  Bytes describe_values() const;
  MeasurementTimes times_of_values() const;
  // Returns the carried tags as a JSON object, or an empty string if the definition has none.
  Bytes describe_tags(WallMillis at) const;

  // Returns the pending condition if it had lasted before this step, and removes it.
  std::optional<PendingCondition> take_lasted();
  // Follows the condition for this sample. Returns since when it holds, once it has lasted.
  std::optional<WallMillis> follow(Truth condition);

  const WatchContext& context;
  const StateReading& reading;
  DeviceWatch& watch;
  const SampleNote* const sample;

 private:
  // Returns the tags that the device had at a time of measurement.
  DeviceTags tags_at(WallMillis at) const;

  DeviceScope scope_;
  // The last change of the selected alert, if that reads tags. An older sample counts as of this
  // time, or it would undo what a change of tags has done.
  WallMillis not_before_ = 0;
  std::optional<WallMillis> scope_tags_at_;  // Set once `scope_` has the tags of that time.
  const CompiledDefinition* definition_ = nullptr;
  boost::container::small_vector<JsonSpan, 8> values_;  // Of definition_.
};

}  // namespace naru::broker
