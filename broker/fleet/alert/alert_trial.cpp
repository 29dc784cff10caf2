// broker/fleet/alert/alert_trial.cpp
#include "broker/fleet/alert/alert_trial.hpp"

#include "broker/fleet/alert/gap_filling.hpp"
#include "broker/fleet/alert/watch_step.hpp"

namespace naru::broker {

void AlertTrial::add(BytesView device, const Report& report, WallMillis received_at,
                     const Bytes* tags_row) {
  Device& known = devices_[Bytes{device}];
  known.tags_row = tags_row != nullptr ? *tags_row : Bytes{};
  if (received_at != 0) run_timers(device, known, received_at - 1);
  DeviceState& state = known.state;
  const WatchContext context = context_of(device, known, received_at);
  BacklogStep backlog{context, reading_, known.watch, known.backlog};
  const WallMillis newest = newest_time(state.reported.leaves(), received_at);
  for (std::size_t i = 0; i < report.samples.size(); ++i) {
    const Report::Sample& sample = report.samples[i];
    const WallMillis at = sample.measured_at() != 0 ? sample.measured_at() : received_at;
    SampleNote note{.stamp = {at},
                    .is_device_time = sample.update.evidence.source == TimeSource::device_clock,
                    .batch_ms = report.span_ms()};
    if (!sample.update.reported.empty()) {
      const ReplacedValues replaced = state.reported.replaced_by(sample.update.reported);
      note.compare(replaced, received_at - std::min(received_at, state.updated_at));
      backlog.before_merge(state, sample.update.reported, replaced, note);
    }
    std::optional<DeviceState> before;
    if (state.bytes() + sample.bytes > state_bytes_max) before = state;
    if (!state.merge(sample.update, at, StateSection::Order::wins_ties))
      note.kind = SampleNote::Kind::ignored;
    if (before && state.is_too_large()) {
      state = std::move(*before);
      break;
    }
    if (!known.watch.counts_sample(report, i, at <= newest)) continue;
    read(known, at);
    WatchStep{context, reading_, known.watch}.on_sample(note);
    follow_gaps(context, reading_, known.watch, known.backlog);
  }
  backlog.keep_opened();
  state.updated_at = received_at;
  run_timers(device, known, received_at);
}

void AlertTrial::finish(WallMillis until) {
  for (auto& [id, device] : devices_) run_timers(id, device, until);
}

const TimelineRow* AlertTrial::timeline(BytesView device) const {
  const auto found = devices_.find(device);
  return found != devices_.end() ? &found->second.backlog.timeline : nullptr;
}

WatchContext AlertTrial::context_of(BytesView id, const Device& device, WallMillis now) const {
  const Bytes* const tags_row = device.tags_row.empty() ? nullptr : &device.tags_row;
  return {*set_, id, {zones_.get(), tags_row}, now, now};
}

void AlertTrial::read(const Device& device, WallMillis now) {
  reading_.read(*set_, device.state.reported, device.state.fixes, now);
  for (std::size_t input = 0; input < set_->inputs().size(); ++input) {
    if (reading_.field(input).value.kind != JsonSpan::Kind::missing) found_inputs_.insert(input);
  }
}

void AlertTrial::run_timers(BytesView id, Device& device, WallMillis until) {
  DeviceWatch& watch = device.watch;
  while (true) {
    const UptimeMillis now = std::min(watch.next_wake(), device.backlog.due);
    if (now == never_wakes || now > until) break;
    const WatchContext context = context_of(id, device, now);
    if (now == device.backlog.due && !extend_wait(device.backlog, device.backlog.waiting, now))
      BacklogStep{context, reading_, watch, device.backlog}.fill({});
    read(device, now);
    WatchStep{context, reading_, watch}.on_time();
  }
  std::ranges::move(watch.events, std::back_inserter(events_));
  watch.events.clear();
  watch.event_bytes = 0;
}

}  // namespace naru::broker
