// broker/fleet/alert/device_watch.cpp
#include "broker/fleet/alert/device_watch.hpp"

#include "broker/fleet/device/report.hpp"
#include "storage/base/invariant.hpp"

namespace naru::broker {
namespace {

// Also the least time that a resumed timer leaves a device for reconnecting.
constexpr std::uint64_t timer_save_interval_min = 600'000;
constexpr std::size_t batch_event_bytes_max = std::size_t{1} << 20;

template <class Entry>
bool erase_definition(std::vector<Entry>& entries, std::uint64_t definition) {
  return std::erase_if(entries, [&](const Entry& each) { return each.definition == definition; }) !=
         0;
}

}  // namespace

void SampleNote::compare(const ReplacedValues& replaced, std::uint64_t pause_ms) {
  constexpr std::uint64_t heartbeat_pause_min = 1'000;  // The messages of a backlog come faster.
  repeats_time = is_device_time && replaced.newest_at == stamp.at;
  is_heartbeat = repeats_time && replaced.is_any_different && batch_ms == 0 &&
                 pause_ms >= heartbeat_pause_min && !is_in_doubt && !is_duplicate;
}

void Coverage::leave_out(const SampleNote& sample) {
  if (!sample.is_device_time || sample.is_in_doubt || sample.is_duplicate) return;
  if (left_out.empty() || left_out.back() != sample.stamp.at) left_out.push_back(sample.stamp.at);
}

bool DeviceWatch::run_timer(std::uint64_t definition, std::uint64_t duration_ms, UptimeMillis now) {
  const UptimeMillis save_at = now + std::max(timer_save_interval_min, duration_ms / 16);
  const auto timer = std::ranges::find(timers, definition, &WatchTimer::definition);
  if (timer == timers.end()) {
    const auto saved = std::ranges::find(alerts.timers, definition, &SavedTimer::definition);
    if (saved != alerts.timers.end())
      duration_ms = std::max(saved->left_ms, timer_save_interval_min);
    timers.push_back({definition, now + duration_ms, save_at});
    return false;
  }
  if (timer->deadline <= now) return true;
  if (timer->save_at <= now) {
    timer->save_at = save_at;
    erase_definition(alerts.timers, definition);
    alerts.timers.push_back({definition, timer->deadline - now});
    has_changed_alerts = true;
  }
  return false;
}

void DeviceWatch::stop_timer(std::uint64_t definition) {
  erase_definition(timers, definition);
  if (erase_definition(alerts.timers, definition)) has_changed_alerts = true;
}

UptimeMillis DeviceWatch::next_wake() const {
  UptimeMillis next = never_wakes;
  for (const WatchTimer& each : timers) next = std::min({next, each.deadline, each.save_at});
  return next;
}

void DeviceWatch::cancel(std::uint64_t definition) {
  stop_timer(definition);
  if (erase_definition(alerts.pending, definition)) has_changed_alerts = true;
}

PendingCondition* DeviceWatch::find_pending(std::uint64_t definition) {
  const auto found = std::ranges::find(alerts.pending, definition, &PendingCondition::definition);
  return found != alerts.pending.end() ? &*found : nullptr;
}

OpenTrip* DeviceWatch::find_trip(BytesView name) {
  const auto found = std::ranges::find(trips.open, name, &OpenTrip::name);
  return found != trips.open.end() ? &*found : nullptr;
}

Parking& DeviceWatch::parking(BytesView name) {
  const auto found = std::ranges::find(trips.parked, name, &Parking::name);
  return found != trips.parked.end() ? *found : trips.parked.emplace_back(Parking{Bytes{name}});
}

void DeviceWatch::add_event(AlertEvent event) {
  NARU_INVARIANT(!event.json.empty());  // Gap::held also has entries that are no events.
  event_bytes += event.json.size();
  events.push_back(std::move(event));
  has_changed_alerts = true;
}

void DeviceWatch::note_change(std::uint64_t definition, const SampleStamp& sample) {
  erase_definition(alerts.changes, definition);
  alerts.changes.push_back({definition, sample});
}

WallMillis DeviceWatch::last_change_at(std::uint64_t definition) const {
  const auto change = std::ranges::find(alerts.changes, definition, &LastChange::definition);
  return change != alerts.changes.end() ? change->sample.at : 0;
}

bool DeviceWatch::is_repeat(std::uint64_t definition, const SampleNote& sample) const {
  if (!sample.is_duplicate && !sample.is_in_doubt) return false;
  const auto change = std::ranges::find(alerts.changes, definition, &LastChange::definition);
  if (change == alerts.changes.end()) return false;
  const SampleStamp& last = change->sample;
  if (sample.stamp.at > last.at) return false;
  if (sample.stamp.epoch != last.epoch) return sample.is_duplicate;
  return sample.is_in_doubt && sample.stamp.publish < last.publish;
}

// Samples with one time replace each other again when their batch is repeated.
bool DeviceWatch::counts_sample(const Report& batch, std::size_t index, bool is_known_time) const {
  if (index + 1 == batch.samples.size()) return true;
  if (event_bytes > batch_event_bytes_max) return false;
  return !is_known_time ||
         batch.samples[index].measured_at() != batch.samples[index + 1].measured_at();
}

}  // namespace naru::broker
