// broker/fleet/alert/lane_alerts.cpp
#include "broker/fleet/alert/lane_alerts.hpp"

#include "broker/fleet/alert/watch_step.hpp"
#include "broker/mqtt/topics.hpp"
#include "broker/session/leader/device_event.hpp"
#include "broker/session/leader/lane_outboxes.hpp"
#include "broker/session/leader/lane_streams.hpp"
#include "broker/session/topics/device_topics.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {
namespace {

// A longer time between two ticks is a stall, in which no report could be read.
constexpr StoreMillis alert_tick_gap_max = 500;
constexpr std::size_t alert_wakes_per_tick = 1'000;

// A row that cannot be decoded counts as empty. The start has logged the error.
template <class Row>
Row decode_watch_row(const Bytes* stored) {
  Row row;
  if (stored != nullptr && !storage::decode_row(*stored, row)) row = {};
  return row;
}

// Visits the times of a watch in the order of its MeasurementRow.
template <class Visitor>
void each_measured(DeviceWatch& watch, const Visitor& visit) {
  for (OpenAlert& each : watch.alerts.open) visit(each.measured);
  for (PendingCondition& each : watch.alerts.pending) visit(each.measured);
  for (OpenTrip& each : watch.trips.open) visit(each.measured);
}

}  // namespace

const AlertSet& LaneAlerts::definitions() const {
  static const AlertSet none;
  return context_.settings.fleet.alerts ? *context_.settings.fleet.alerts : none;
}

WatchContext LaneAlerts::context_of(const LaneState& lane, BytesView device) const {
  const FleetSettings& settings = context_.settings.fleet;
  const AlertSet& set = definitions();
  ConditionContext conditions{settings.zones.get()};
  if (set.reads_tags()) conditions.tags_row = rows_.latest(lane, {DeviceRowKind::tags, device});
  if (set.reads_position())
    conditions.last_fix_row = rows_.latest(lane, {DeviceRowKind::last_fix, device});
  const StoreMillis since_tick = std::min(context_.store_now - ticked_at_, alert_tick_gap_max);
  return {set,
          device,
          conditions,
          context_.wall,
          uptime_ + since_tick,
          settings.are_definitions_confirmed};
}

DeviceWatch LaneAlerts::load(const LaneState& lane, BytesView device) const {
  DeviceWatch watch;
  watch.alerts = decode_watch_row<AlertRow>(rows_.latest(lane, {DeviceRowKind::alerts, device}));
  watch.trips = decode_watch_row<TripRow>(rows_.latest(lane, {DeviceRowKind::trips, device}));
  const std::size_t entries =
      watch.alerts.open.size() + watch.alerts.pending.size() + watch.trips.open.size();
  auto times = decode_watch_row<MeasurementRow>(
      entries == 0 ? nullptr : rows_.latest(lane, {DeviceRowKind::measurement_times, device}));
  if (times.entries.size() == entries) {
    auto next = times.entries.begin();
    each_measured(watch, [&](MeasurementTimes& each) { each = std::move(*next++); });
  }
  const TextMap<Device>& devices = lanes_[lane.lane()].devices;
  if (const auto known = devices.find(device); known != devices.end())
    watch.timers = known->second.timers;
  return watch;
}

void LaneAlerts::observe(const LaneState& lane, BytesView device, const DeviceState& state,
                         const SampleNote& sample, DeviceWatch& watch) {
  WatchContext context = context_of(lane, device);
  Bytes unwritten_fix;
  const Bytes*& last_fix = context.conditions.last_fix_row;
  if (context.set.reads_position()) last_fix = state.last_fix_row(last_fix, unwritten_fix);
  reading_.read(context.set, state.reported.leaves(), last_fix);
  WatchStep{context, reading_, watch}.on_sample(sample);
}

void LaneAlerts::on_logged_report(LaneState& lane, BytesView device, const SampleNote& sample,
                                  UnitDraft& unit) {
  const WatchContext context = context_of(lane, device);
  reading_.read(context.set, *rows_.latest(lane, {DeviceRowKind::state, device}),
                context.conditions.last_fix_row, sample.stamp.at,
                remember(lane.lane(), device).fix);
  DeviceWatch watch = load(lane, device);
  WatchStep{context, reading_, watch}.on_sample(sample);
  store(lane, device, std::move(watch), unit);
}

void LaneAlerts::store(LaneState& lane, BytesView device, DeviceWatch watch, UnitDraft& unit) {
  const auto put = [&](DeviceRowKind kind, const auto& row) {
    if (row.empty() && rows_.latest(lane, {kind, device}) == nullptr) return;
    rows_.put(lane, {kind, device}, row.empty() ? Bytes{} : storage::encode_row(row), unit);
  };
  if (watch.has_changed_alerts) put(DeviceRowKind::alerts, watch.alerts);
  if (watch.has_changed_trips) put(DeviceRowKind::trips, watch.trips);
  if ((watch.has_changed_alerts || watch.has_changed_trips) &&
      context_.settings.cluster.supports(Feature::measurement_times)) {
    MeasurementRow times;
    each_measured(watch, [&](const MeasurementTimes& each) { times.entries.push_back(each); });
    const DeviceRowName name{DeviceRowKind::measurement_times, device};
    const Bytes* const stored = rows_.latest(lane, name);
    Bytes value = times.entries.empty() ? Bytes{} : storage::encode_row(times);
    if (stored != nullptr ? *stored != value : !value.empty())
      rows_.put(lane, name, std::move(value), unit);
  }
  for (const AlertEvent& event : watch.events) emit(lane, event, event.device, unit);
  if (!is_enabled()) return;
  // The first definition can be deleted again before a tick has seen it. The lane needs a scan
  // then.
  auto& scanned_for = lanes_[lane.lane()].scanned_for;
  if (scanned_for != context_.settings.fleet.alerts) scanned_for.reset();
  Device& known = remember(lane.lane(), device);
  wake_by(lane.lane(), device, known, watch.next_wake());
  known.timers = std::move(watch.timers);
}

// The record is appended even if streams take no more messages, because the state has changed.
void LaneAlerts::emit(LaneState& lane, const AlertEvent& event, BytesView sender, UnitDraft& unit) {
  const FleetSettings& settings = context_.settings.fleet;
  const bool is_trip = event.kind == AlertEvent::Kind::trip;
  const Bytes topic = event_topic(is_trip ? "trips" : "alerts", event.device + '/' + event.name);
  const bool has_times = context_.settings.cluster.supports(Feature::measurement_times);
  const storage::MessageRef message =
      make_device_event(publisher_, sender, topic, event.json, {0, 0, context_.wall},
                        has_times ? event.measured.as_property() : Bytes{});
  const Bytes& stream = is_trip ? settings.streams.trips : settings.streams.alerts;
  if (!stream.empty()) streams_.append_event(lane, stream, message, unit);
  unit.make_urgent();
  if (is_trip || !mqtt::valid_utf8(topic)) return;
  if (context_.settings.cluster.can_publish() && !publisher_.is_wanted(topic)) return;
  // Outboxes of this kind keep their order when one has to be retried.
  outboxes_.owe(lane, {storage::OutboxKind::inbound, event.device, 0, 0, true, 0}, message, unit);
}

void LaneAlerts::on_state_deleted(LaneState& lane, BytesView device, UnitDraft& unit) {
  DeviceWatch watch = load(lane, device);
  close_watch(watch, device, context_.wall);
  store(lane, device, std::move(watch), unit);
  forget(lane.lane(), device);
}

// The records have no key and no sender, so the erasure of the device's records spares them.
void LaneAlerts::on_device_erased(LaneState& lane, BytesView device, UnitDraft& unit) {
  const DeviceWatch watch = load(lane, device);
  for (const OpenAlert& alert : watch.alerts.open)
    emit(lane, forced_clear_event(alert, device, context_.wall, "device_erased"), {}, unit);
}

void LaneAlerts::on_row_settled(LaneState& lane, DeviceRowName name, bool has_failed) {
  const bool is_state = name.kind == DeviceRowKind::state && is_enabled();
  if (has_failed &&
      (is_state || name.kind == DeviceRowKind::alerts || name.kind == DeviceRowKind::trips)) {
    Device& known = remember(lane.lane(), name.id);
    known.fix = {};
    wake_by(lane.lane(), name.id, known, uptime_ + retry_after);
  } else if (is_state && rows_.latest(lane, name) == nullptr) {
    forget(lane.lane(), name.id);
  }
}

// ---- timers ------------------------------------------------------------------------------------

LaneAlerts::Device& LaneAlerts::remember(LaneId lane, BytesView device) {
  TextMap<Device>& devices = lanes_[lane].devices;
  const auto known = devices.find(device);
  return known != devices.end() ? known->second : devices[Bytes{device}];
}

void LaneAlerts::forget(LaneId lane, BytesView device) {
  const auto known = lanes_[lane].devices.find(device);
  if (known == lanes_[lane].devices.end()) return;
  lanes_[lane].wakes.erase({known->second.wake, known->first});
  lanes_[lane].devices.erase(known);
}

void LaneAlerts::wake_by(LaneId lane, BytesView id, Device& device, UptimeMillis time) {
  if (time >= device.wake) return;
  lanes_[lane].wakes.erase({std::exchange(device.wake, time), Bytes{id}});
  lanes_[lane].wakes.emplace(time, id);
}

void LaneAlerts::wake_all(const LaneState& lane) {
  const DeviceTable& table = lane.devices();
  const bool has_silence = definitions().has_silence();
  if (has_silence || table.count(DeviceRowKind::alerts) + table.count(DeviceRowKind::trips) != 0) {
    for (const auto& [id, device] : table.devices()) {
      if (device.other_rows != 0 || (has_silence && !device.state.empty()))
        remember(lane.lane(), id);
    }
  }
  // These include the devices whose first rows are not committed yet.
  for (auto& [id, device] : lanes_[lane.lane()].devices) wake_by(lane.lane(), id, device, uptime_);
}

void LaneAlerts::wake(LaneState& lane, BytesView device) {
  remember(lane.lane(), device).wake = never_wakes;
  const Result<DeviceState> stored =
      decode_state(rows_.latest(lane, {DeviceRowKind::state, device}));
  const StateLeaves none;
  const StateLeaves& reported = stored ? stored->reported.leaves() : none;
  DeviceWatch watch = load(lane, device);
  if (reported.empty() && watch.alerts.empty() && watch.trips.empty())
    return forget(lane.lane(), device);
  const WatchContext context = context_of(lane, device);
  reading_.read(context.set, reported, context.conditions.last_fix_row);
  WatchStep{context, reading_, watch}.on_time();
  if (!is_enabled()) forget(lane.lane(), device);
  UnitDraft unit{context_.units};
  store(lane, device, std::move(watch), unit);
  unit.submit(false);
}

void LaneAlerts::tick() {
  const ShardSettings& settings = context_.settings;
  const StoreMillis gap = context_.store_now - std::exchange(ticked_at_, context_.store_now);
  const bool takes_reports = context_.room.sessions && context_.room.streams &&
                             settings.cluster.can_publish() && settings.fleet.devices_per_lane != 0;
  if (takes_reports) uptime_ += std::min(gap, alert_tick_gap_max);
  if (!context_.room.sessions || !settings.fleet.are_definitions_confirmed ||
      !settings.cluster.supports(Feature::alerts))
    return;
  std::size_t woken = 0;
  for (std::size_t i = 0; i < cluster::lane_count && woken < alert_wakes_per_tick; ++i) {
    const LaneId id =
        std::exchange(next_lane_, static_cast<LaneId>((next_lane_ + 1U) % cluster::lane_count));
    if (!context_.lanes[id] || !context_.decides(id)) continue;
    Lane& lane = lanes_[id];
    if (lane.scanned_for != settings.fleet.alerts) {
      lane.scanned_for = settings.fleet.alerts;
      wake_all(context_.led(id));
    }
    for (; woken < alert_wakes_per_tick && !lane.wakes.empty() &&
           lane.wakes.begin()->first <= uptime_;
         ++woken) {
      const auto taken = lane.wakes.extract(lane.wakes.begin());
      wake(context_.led(id), taken.value().second);
    }
  }
}

// ---- the API -----------------------------------------------------------------------------------

std::vector<OpenAlert> LaneAlerts::open_alerts(const LaneState& lane, BytesView device) {
  return decode_watch_row<AlertRow>(lane.devices().find({DeviceRowKind::alerts, device})).open;
}

bool LaneAlerts::acknowledge(BytesView device, BytesView alert, BytesView by,
                             std::uint64_t request) {
  context_.notify(&DeviceEvents::flush);
  LaneState& lane = context_.led(cluster::lane_of(device));
  DeviceWatch watch = load(lane, device);
  const auto open = std::ranges::find(watch.alerts.open, alert, &OpenAlert::name);
  const bool is_open = open != watch.alerts.open.end();
  if (!is_open || !context_.room.sessions) {
    context_.output.answered.push_back({request, is_open});
    return is_open;
  }
  if (open->acknowledged_at == 0) {
    open->acknowledged_at = context_.wall;
    open->acknowledged_by = by;
  }
  watch.has_changed_alerts = true;  // Also for a repeat: the first write may still fail.
  UnitDraft unit{context_.units};
  store(lane, device, std::move(watch), unit);
  unit.request(request);
  unit.submit(true);
  return true;
}

LaneAlerts::Erased LaneAlerts::erase_between(LaneState& lane, BytesView device, WallMillis from,
                                             WallMillis to, UnitDraft& unit) {
  DeviceWatch watch = load(lane, device);
  if (watch.alerts.empty() && watch.trips.empty()) return {};
  const auto overlaps = [&](const OpenTrip& trip) {
    return trip.started_at <= to && from <= context_.wall;
  };
  for (const OpenTrip& trip : watch.trips.open) {
    if (overlaps(trip)) watch.cancel(trip.definition);
  }
  Erased erased{0, std::erase_if(watch.trips.open, overlaps)};
  for (OpenTrip& trip : watch.trips.open) {
    if (!trip.measured.overlaps(from, to)) continue;
    if (trip.distance_mm == 0) trip.last.reset();
    trip.start.reset();
    trip.measured = {};
    ++erased.trips;
  }
  // Below Feature::measurement_times, the values count as measured from `since` to `until`.
  const auto erase_values = [&](auto& entry, WallMillis since, WallMillis until) {
    const bool is_covered =
        entry.measured.empty() ? until >= from && since <= to : entry.measured.overlaps(from, to);
    if (!is_covered || entry.values == "{}") return false;
    entry.values = "{}";
    entry.measured = {};
    return true;
  };
  for (OpenAlert& alert : watch.alerts.open) {
    const CompiledDefinition* const definition = definitions().find(alert.definition);
    const std::uint64_t delay =
        definition != nullptr ? definition->for_ms + definition->silent_ms : 0;
    if (erase_values(alert, alert.raised_at - std::min(delay, alert.raised_at), alert.raised_at))
      ++erased.alerts;
  }
  for (PendingCondition& each : watch.alerts.pending) erase_values(each, each.since, each.since);
  watch.has_changed_alerts = watch.has_changed_trips = true;
  store(lane, device, std::move(watch), unit);
  return erased;
}

}  // namespace naru::broker
