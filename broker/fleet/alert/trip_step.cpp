// broker/fleet/alert/trip_step.cpp
#include "broker/fleet/alert/trip_step.hpp"

#include <utility>

#include "broker/fleet/alert/open_trip.hpp"
#include "broker/fleet/device/signal_spread.hpp"
#include "broker/rules/evidence.hpp"
#include "storage/base/invariant.hpp"

namespace naru::broker {
namespace {

constexpr WallMillis recent_ms = 60'000;    // An older speed or fix says nothing about a sample.
constexpr WallMillis fix_lead_max = 5'000;  // A fix can come in a message ahead of its speed.

void finish_trip(DefinitionStep& step, TripEnd reason, std::optional<WallMillis> stopped_at = {}) {
  end_trip(step.watch, step.definition().name, step.context.device, reason, step.context.is_late(),
           stopped_at);
}

// Returns true if the sample itself has a value for a condition or for the speed.
bool reports_trip_values(const DefinitionStep& step) {
  const CompiledDefinition& trip = step.definition();
  const auto is_reported = [&](std::size_t input) {
    const StateReading::Field& field = step.reading.field(input);
    return field.at == step.sample->stamp.at && field.value.kind != JsonSpan::Kind::null;
  };
  return trip.condition_inputs == 0 ||
         std::ranges::any_of(std::span{trip.inputs}.first(trip.condition_inputs), is_reported) ||
         std::ranges::any_of(trip.value_inputs, is_reported);
}

// A tracker that has lost its fix often repeats its last speed.
bool shows_activity(const DefinitionStep& step, bool has_had_fix) {
  const bool has_recent_fix =
      step.reading.position() && step.reading.position_at() + recent_ms >= step.sample->stamp.at;
  return !step.sample->repeats_time && reports_trip_values(step) &&
         (has_recent_fix || !has_had_fix);
}

// The position can arrive just before the speed that begins a trip, so it alone moves nothing.
// Returns true if the parking has to be written.
bool follow_parked(DefinitionStep& step, Parking& parking, const TripSample& sample) {
  const bool is_away = has_left(parking, sample);
  const bool moves = is_away && (!parking.place || reports_trip_values(step));
  const bool reads = has_new_reading(parking.odometer, sample);
  if (moves && sample.position_at <= parking.recorded_until)
    step.watch.coverage.leave_out(*step.sample);
  if ((moves || reads) && is_unseen_way(parking, sample))
    step.watch.coverage.unseen.push_back({parking.name, parking.seen_at, sample.at});
  if (moves) parking.place = trip_place(sample.position.value_or(GeoPoint{}), sample.position_at);
  if (reads) parking.odometer = sample.reading();
  const WallMillis seen_before = parking.seen_at;
  if (moves || !is_away) {
    const WallMillis seen_at = std::min(parking.place ? sample.position_at : sample.at,
                                        parking.odometer ? sample.odometer_at : sample.at);
    parking.seen_at = std::max(parking.seen_at, seen_at);
  }
  // The next trip counts from `seen_at`, which is therefore written once a minute.
  constexpr WallMillis minute = 60'000;
  const bool is_seen_anew =
      (parking.place || parking.odometer) && parking.seen_at / minute != seen_before / minute;
  return moves || reads || is_seen_anew;
}

void stay_parked(DefinitionStep& step, const TripSample& sample, bool has_stopped) {
  Parking& parking = step.watch.parking(step.definition().name);
  bool is_changed = follow_parked(step, parking, sample);
  if (has_stopped && std::exchange(parking.was_cut, false)) is_changed = true;
  if (step.sample->kind == SampleNote::Kind::report && has_stopped) {
    const Bytes tags = step.describe_tags(sample.at);
    if (std::exchange(parking.tags, tags) != tags) {
      // The way since the odometer's last reading belongs to the earlier tags.
      if (!sample.is_odometer_current && parking.odometer && parking.place &&
          parking.odometer->at < parking.place->at)
        parking.odometer.reset();
      is_changed = true;
    }
  }
  if (is_changed) step.watch.has_changed_trips = true;
}

// For a sample that sets the vehicle moving. Newer fixes that have arrived before it were taken
// for drift, so the trip has only the straight line to the last of them.
void leave_out_early_fixes(DefinitionStep& step, const TripSample& sample) {
  if (!sample.is_device_time || sample.position_at <= sample.at + fix_lead_max ||
      sample.position_at > step.context.wall + clock_tolerance)
    return;
  step.watch.coverage.left_out.push_back(sample.at);
  step.watch.coverage.left_out.push_back(sample.position_at);
}

// Returns true if the trip would have continued the last one, had its first sample come in time.
bool follows_short_stop(const DefinitionStep& step, const Parking& parking, const OpenTrip& trip) {
  const WallMillis lasted_at = parking.recorded_until + step.definition().for_ms;
  return parking.recorded_until != 0 && !parking.was_cut && parking.tags == trip.tags &&
         trip.started_at > parking.recorded_until && trip.started_at <= lasted_at &&
         lasted_at < step.context.wall;
}

// Returns null if only values from before the last trip's end say that one begins.
OpenTrip* begin_trip(DefinitionStep& step, const TripSample& sample) {
  const CompiledDefinition& definition = step.definition();
  const Parking& parking = step.watch.parking(definition.name);
  const bool is_recorded = sample.is_device_time && sample.at <= parking.recorded_until;
  if (parking.was_cut && !has_left(parking, sample) &&
      (is_recorded || !shows_activity(step, parking.place.has_value())))
    return nullptr;
  NARU_INVARIANT(step.watch.find_trip(definition.name) == nullptr);
  OpenTrip trip{definition.name, definition.id, sample.at};
  trip.heard_at = sample.at;
  trip.tags = step.describe_tags(sample.at);
  leave_parking(trip, parking, sample);
  leave_out_early_fixes(step, sample);
  if (follows_short_stop(step, parking, trip)) step.watch.coverage.leave_out(*step.sample);
  // Measuring the way from an erased place would take keeping that place.
  if (parking.erased_until != 0 && !parking.place && !trip.odometer)
    step.watch.coverage.unseen.push_back(
        {trip.name, std::min(parking.erased_until, sample.at), sample.at});
  std::erase_if(step.watch.trips.parked,
                [&](const Parking& each) { return each.name == definition.name; });
  step.watch.has_changed_alerts = step.watch.has_changed_trips = true;
  return &step.watch.trips.open.emplace_back(std::move(trip));
}

// The position of a stop can come just after its speed. The whole reports of a backlog arrive as
// closely, so without the device's clock only a message without the trip's values counts.
bool belongs_to_stop(const DefinitionStep& step, const PendingCondition& stop) {
  if (step.now() > stop.since + signal_spread_ms) return false;
  return step.now() <= stop.since || step.sample->is_device_time || !reports_trip_values(step);
}

// Returns true if the sample shows that the trip goes on.
bool measure_trip(DefinitionStep& step, OpenTrip& trip, const TripSample& sample,
                  DefinitionStep::Truth ends) {
  const auto distances = [&trip] {
    return trip.distance_mm + (trip.odometer ? trip.odometer_mm : 0);
  };
  const std::uint64_t before = distances();
  const WallMillis counted_from = trip.counted_from;
  const PendingCondition* const stop = step.watch.find_pending(trip.definition);
  const bool is_stopped = stop != nullptr && ends != false && !belongs_to_stop(step, *stop);
  if (stop != nullptr && ends == false) leave_out_early_fixes(step, sample);
  const WallMillis fixed_at = trip.last ? trip.last->at : sample.position_at;
  bool is_changed = !is_stopped && extend_trip(trip, sample, ends == true);
  if (trip.last && trip.last->at > fixed_at + step.watch.longest_step_ms)
    step.watch.longest_step_ms = trip.last->at - fixed_at;
  if (counted_from != 0 && trip.counted_from > counted_from)
    step.watch.coverage.unseen.push_back({trip.name, counted_from, trip.counted_from});
  if (read_odometer(trip, sample)) is_changed = true;
  if (step.sample->is_undated && !std::exchange(trip.is_undated, true)) is_changed = true;
  const bool goes_on =
      !is_stopped && (distances() != before || shows_activity(step, trip.last.has_value()));
  if (goes_on && sample.at > trip.heard_at) {
    trip.heard_at = sample.at;
    is_changed = true;
  }
  if (is_changed) step.watch.has_changed_trips = true;
  return goes_on;
}

void end_silent_trip(DefinitionStep& step, OpenTrip& trip) {
  const CompiledDefinition& definition = step.definition();
  const bool is_over =
      step.sample != nullptr
          ? trip.heard_at != 0 && step.sample->stamp.at > trip.heard_at + definition.silent_ms
          : step.watch.run_timer(definition.id, definition.silent_ms, step.context.uptime);
  if (!is_over) return;
  if (trip.heard_at == 0)
    trip.heard_at = latest_heard_at(definition, trip, step.reading, step.context.wall);
  const bool has_reported =
      trip.last && step.reading.newest_at() > trip.heard_at &&
      (!step.reading.position() || step.reading.position_at() <= trip.heard_at);
  finish_trip(step, has_reported ? TripEnd::no_fix : TripEnd::silence);
}

}  // namespace

TripSample measure_sample(DefinitionStep& step) {
  constexpr double odometer_m_max = 1e12;
  const CompiledDefinition& trip = step.definition();
  const WallMillis at = step.sample->stamp.at;
  TripSample sample{step.now(),
                    step.sample->is_device_time,
                    step.reading.position(),
                    step.reading.position_at(),
                    {},
                    {}};
  const auto is_recent = [&](std::size_t input) {
    return step.reading.field(input).at + recent_ms >= at;
  };
  if (std::ranges::any_of(trip.value_inputs, is_recent)) sample.speed = step.evaluate(trip.value);
  const Value metres = step.evaluate(trip.odometer);
  if (metres.is_number() && metres.number() > 0 && metres.number() < odometer_m_max)
    sample.odometer_mm = static_cast<std::uint64_t>(std::llround(metres.number() * 1000));
  for (const std::size_t input : trip.odometer_inputs) {
    if (sample.odometer_mm)
      sample.odometer_at = std::max(sample.odometer_at, step.reading.field(input).at);
  }
  sample.is_odometer_current = sample.odometer_mm && sample.odometer_at + odometer_age_max >= at;
  sample.odometer_source = trip.odometer_id;
  return sample;
}

WallMillis latest_heard_at(const CompiledDefinition& definition, const OpenTrip& trip,
                           const StateReading& before, WallMillis now) {
  WallMillis newest = definition.condition_inputs == 0 ? before.newest_at() : before.position_at();
  for (const std::size_t input : definition.inputs)
    newest = std::max(newest, before.field(input).at);
  if (trip.last && before.position()) newest = std::min(newest, before.position_at() + recent_ms);
  return std::max(trip.started_at, std::min(newest, now));
}

void pass_trip_time(DefinitionStep& step) {
  const CompiledDefinition& definition = step.definition();
  const bool has_new_tags = step.sample != nullptr && step.sample->kind == SampleNote::Kind::tags;
  const auto stop = has_new_tags ? std::nullopt : step.take_lasted();
  OpenTrip* const trip = step.watch.find_trip(definition.name);
  if (trip == nullptr) return;
  if (stop) return finish_trip(step, TripEnd::stopped, stop->since);
  if (step.sample != nullptr && !trip->tags.empty() && trip->tags != step.describe_tags(step.now()))
    return finish_trip(step, TripEnd::tags_changed);
  if (!has_new_tags && definition.silent_ms != 0 &&
      step.watch.find_pending(definition.id) == nullptr)
    end_silent_trip(step, *trip);
}

void apply_to_trip(DefinitionStep& step) {
  const CompiledDefinition& definition = step.definition();
  const DefinitionStep::Truth begins = step.test(definition.on);
  DefinitionStep::Truth ends = step.test(definition.off);
  if (!definition.off && begins.has_value()) ends = !*begins;
  const TripSample sample = measure_sample(step);
  OpenTrip* trip = step.watch.find_trip(definition.name);
  // `end` prevails, because a car that is switched off can leave its last speed in the state.
  if (trip == nullptr && begins == true && ends != true) trip = begin_trip(step, sample);
  if (trip == nullptr) return stay_parked(step, sample, begins == false || ends == true);

  // Some trackers report no speed while the car stands. A resent fix does not show that it stands.
  const bool is_resent = step.sample->repeats_time && !step.sample->is_heartbeat;
  if (!ends && !is_resent && definition.for_ms != 0 && step.has_null_value())
    ends = stays_put(*trip, sample, step.watch.find_pending(definition.id) != nullptr);
  const bool goes_on = measure_trip(step, *trip, sample, ends);
  if (const auto stopped_at = ends ? step.follow(ends) : std::nullopt)
    return finish_trip(step, TripEnd::stopped, stopped_at);
  if (definition.silent_ms == 0 || step.watch.find_pending(definition.id) != nullptr) return;
  if (goes_on) step.watch.stop_timer(definition.id);
  step.watch.run_timer(definition.id, definition.silent_ms, step.context.uptime);
}

void apply_late_fix(DefinitionStep& step) {
  const WallMillis at = step.sample->stamp.at;
  OpenTrip* const trip = step.watch.find_trip(step.definition().name);
  const PendingCondition* const stop = step.watch.find_pending(step.definition().id);
  const bool has_fix = step.reading.position_at() == at;
  const WallMillis recorded_until = trip != nullptr
                                        ? trip->recorded_until
                                        : step.watch.parking(step.definition().name).recorded_until;
  const auto is_reported = [&](std::size_t input) { return step.reading.field(input).at == at; };
  if ((has_fix && at <= recorded_until) ||
      std::ranges::any_of(step.definition().inputs, is_reported))
    step.watch.coverage.leave_out(*step.sample);
  if (trip == nullptr || !has_fix || at < trip->started_at ||
      (stop != nullptr && at > stop->since + signal_spread_ms))
    return;
  TripSample sample = measure_sample(step);
  sample.speed = {};
  if (extend_trip(*trip, sample, false)) step.watch.has_changed_trips = true;
}

bool apply_before_trip(DefinitionStep& step) {
  const CompiledDefinition& definition = step.definition();
  OpenTrip* const trip = step.watch.find_trip(definition.name);
  // A later start was stored before the clock was set back.
  if (trip == nullptr || step.now() >= trip->started_at ||
      trip->started_at > step.context.wall + clock_tolerance)
    return false;
  const TripSample sample = measure_sample(step);
  Parking parking = parking_after(*trip, false);
  if (sample.position_at > sample.at ||
      (!has_left(parking, sample) && !has_new_reading(parking.odometer, sample)))
    return true;
  step.watch.has_changed_trips = true;
  if (step.test(definition.on) != true || step.test(definition.off) == true) {
    move_start(*trip, sample);
    return true;
  }
  parking.tags = step.describe_tags(parking.seen_at);
  step.watch.parking(definition.name) = std::move(parking);
  step.watch.cancel(definition.id);
  std::erase_if(step.watch.trips.open,
                [&](const OpenTrip& each) { return each.name == definition.name; });
  return false;
}

bool has_stayed(DefinitionStep& step) {
  const Bytes& name = step.definition().name;
  const OpenTrip* const trip = step.watch.find_trip(name);
  const TripSample sample = measure_sample(step);
  return sample.position &&
         !has_left(trip != nullptr ? parking_after(*trip, false) : step.watch.parking(name),
                   sample);
}

}  // namespace naru::broker
