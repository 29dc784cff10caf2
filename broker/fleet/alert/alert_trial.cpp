// broker/fleet/alert/alert_trial.cpp
#include "broker/fleet/alert/alert_trial.hpp"

namespace naru::broker {

void AlertTrial::add(BytesView device, const Report& report, WallMillis received_at,
                     const Bytes* tags_row) {
  Device& known = devices_[Bytes{device}];
  known.tags_row = tags_row != nullptr ? *tags_row : Bytes{};
  if (received_at != 0) run_timers(device, known, received_at - 1);
  DeviceState& state = known.state;
  const WallMillis newest = newest_time(state.reported.leaves(), received_at);
  for (std::size_t i = 0; i < report.samples.size(); ++i) {
    const Report::Sample& sample = report.samples[i];
    const WallMillis at = sample.measured_at() != 0 ? sample.measured_at() : received_at;
    std::optional<DeviceState> before;
    if (state.bytes() + sample.bytes > state_bytes_max) before = state;
    if (!state.merge(sample.update, at, StateSection::Order::wins_ties)) continue;
    if (before && state.is_too_large()) {
      state = std::move(*before);
      break;
    }
    if (known.watch.counts_sample(report, i, at <= newest))
      step(device, known, received_at).on_sample({{at}});
  }
  run_timers(device, known, received_at);
}

void AlertTrial::finish(WallMillis until) {
  for (auto& [id, device] : devices_) run_timers(id, device, until);
}

WatchStep AlertTrial::step(BytesView id, Device& device, WallMillis now) {
  Bytes scratch;
  reading_.read(*set_, device.state.reported.leaves(), device.state.last_fix_row(nullptr, scratch));
  for (std::size_t input = 0; input < set_->inputs().size(); ++input) {
    if (reading_.field(input).value.kind != JsonSpan::Kind::missing) found_inputs_.insert(input);
  }
  const Bytes* const tags_row = device.tags_row.empty() ? nullptr : &device.tags_row;
  return {{*set_, id, {zones_.get(), tags_row}, now, now}, reading_, device.watch};
}

void AlertTrial::run_timers(BytesView id, Device& device, WallMillis until) {
  DeviceWatch& watch = device.watch;
  while (!watch.timers.empty() && watch.next_wake() <= until)
    step(id, device, watch.next_wake()).on_time();
  std::ranges::move(watch.events, std::back_inserter(events_));
  watch.events.clear();
  watch.event_bytes = 0;
}

}  // namespace naru::broker
