// broker/fleet/distance/drive_finder.cpp
#include "broker/fleet/distance/drive_finder.hpp"

#include "broker/fleet/alert/trip_step.hpp"
#include "broker/fleet/alert/watch_step.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {
namespace {

const Bytes* row_or_null(const Bytes& row) { return row.empty() ? nullptr : &row; }

}  // namespace

DriveFinder::DriveFinder(const DistanceQuery& query) : query_(query) {
  if (!query.set->reads_tags() || !storage::decode_row(query.tag_history_row, tag_history_))
    tag_history_ = {};
  reading_.read(*query.set, state_.reported, state_.fixes, query.now);
}

WatchContext DriveFinder::context() const {
  return {.set = *query_.set,
          .device = query_.device,
          .conditions = {query_.zones.get(), row_or_null(query_.tags_row)},
          .wall = query_.now,
          .tag_history_row = row_or_null(query_.tag_history_row)};
}

bool DriveFinder::is_driving() { return !watch_.trips.open.empty() && !is_stopping(); }

void DriveFinder::take_drives() {
  for (const AlertEvent& event : watch_.events) {
    if (phase_ == Phase::within) drives_.push_back(event.json);
  }
  watch_.events.clear();
  if (!watch_.coverage.empty()) watch_.coverage = {};
}

void DriveFinder::pause_until(WallMillis at) {
  WatchStep{context(), reading_, watch_}.on_pause(at);
  take_drives();
}

void DriveFinder::end_open_trip(std::optional<WallMillis> stopped_at) {
  if (watch_.trips.open.empty()) return;
  end_trip(watch_, query_.trip().name, query_.device,
           is_stopping() ? TripEnd::stopped : TripEnd::range_ended, false, stopped_at);
  take_drives();
}

void DriveFinder::run_tag_changes(WallMillis until) {
  const std::vector<TagHistory::Period>& changes = tag_history_.periods;
  for (; next_change_ < changes.size() && changes[next_change_].until <= until; ++next_change_) {
    const WallMillis at = changes[next_change_].until;
    pause_until(at - 1);         // In place of the timers.
    if (at > query_.range.to) {  // A later change can end the last trip, but begins none.
      pause_until(at);
      continue;
    }
    WatchStep{context(), reading_, watch_}.on_sample({{at}, SampleNote::Kind::tags});
    take_drives();
  }
}

void DriveFinder::advance_to(WallMillis at) {
  if (phase_ == Phase::before && at >= query_.range.from) {
    if (query_.range.from != 0) run_tag_changes(query_.range.from - 1);
    pause_until(query_.range.from);
    end_open_trip(last_at_);  // With a time of its stop, so that the next sample can begin one.
    phase_ = Phase::within;
  }
  if (phase_ != Phase::after) run_tag_changes(at);
  if (phase_ == Phase::within && at > query_.range.to) pause_until(at);
}

TripSample DriveFinder::add(const TimedSample& sample) {
  advance_to(sample.at);
  last_at_ = sample.at;
  SampleNote note{.stamp = {sample.at}, .is_device_time = sample.is_device_time};
  note.compare(state_.reported.replaced_by(sample.values), 0);
  update_.reported = sample.values;
  update_.evidence = {sample.at,
                      sample.is_device_time ? TimeSource::device_clock : TimeSource::unknown};
  state_.merge(update_, sample.at, StateSection::Order::wins_ties);
  reading_.read(*query_.set, state_.reported, state_.fixes, sample.at);

  const WatchContext its_context = context();
  DefinitionStep step{its_context, reading_, watch_, &note};
  step.select(query_.trip());
  const TripSample measured = measure_sample(step);
  if (phase_ == Phase::within && sample.at > query_.range.to) {
    const bool stands = measured.speed.is_number() ? measured.is_at_rest() : is_stopping();
    if (!stands) end_open_trip();
    if (watch_.trips.open.empty()) phase_ = Phase::after;
  }
  // After the range it still says whether the device drives.
  WatchStep{its_context, reading_, watch_}.on_sample(note);
  take_drives();
  return measured;
}

std::vector<Bytes> DriveFinder::finish() {
  // Samples after the range can have been left unread, and that is no silence.
  if (last_at_ <= query_.range.to) advance_to(query_.now);
  end_open_trip();
  return std::move(drives_);
}

}  // namespace naru::broker
