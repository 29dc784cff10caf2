// broker/fleet/erasure/device_erasure.cpp
#include "broker/fleet/erasure/device_erasure.hpp"

#include <algorithm>

#include "broker/fleet/device/device_tags.hpp"
#include "broker/fleet/erasure/state_erasure.hpp"
#include "broker/fleet/lane/lane_fleet.hpp"
#include "broker/session/context/planted_fault.hpp"
#include "broker/session/leader/lane_parts.hpp"
#include "storage/base/invariant.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {
namespace {

bool knows_device(const LaneState& lane, BytesView device) {
  const DeviceSlot* const slot = lane.devices().find_slot(device);
  return (slot != nullptr && !has_only_erased_ranges(lane.devices(), device)) ||
         lane.ledger().knows(device) || std::ranges::any_of(lane.streams(), [&](const auto& each) {
           return each.second.knows(device);
         });
}

void count_device_row(DeviceRowKind kind, const Bytes& row, ErasureReport& report) {
  if (kind == DeviceRowKind::tags) report.count(ErasureItem::tags, decode_tags(&row).tags.size());
  if (TripRow trips; kind == DeviceRowKind::trips && storage::decode_row(row, trips))
    report.count(ErasureItem::open_trips, trips.open.size());
  if (TripState trips; kind == DeviceRowKind::trip_state && storage::decode_row(row, trips))
    report.count(ErasureItem::open_trips, trips.open.size());
  if (AlertState alerts; kind == DeviceRowKind::alert_state && storage::decode_row(row, alerts))
    report.count(ErasureItem::open_alerts, alerts.open.size());
  if (AlertRow alerts; kind == DeviceRowKind::alerts && storage::decode_row(row, alerts))
    report.count(ErasureItem::open_alerts, alerts.open.size());
  const bool is_state = kind == DeviceRowKind::state || kind == DeviceRowKind::shadow;
  if (DeviceState state; is_state && storage::decode_row(row, state))
    report.count(ErasureItem::state_values,
                 state.reported.leaves().size() + state.desired.leaves().size());
}

}  // namespace

void DeviceErasure::step(LaneShard& lanes, LaneFleet& fleet, std::uint64_t request) {
  if (!lanes.decides(scope_.device, request)) return;
  LaneState& lane = lanes.lane(cluster::lane_of(scope_.device));
  LaneParts& parts = lanes.parts();
  lanes.context().notify(&DeviceEvents::flush);
  UnitDraft unit{lanes.context().units};
  if (stage_ != Stage::rows) {
    if (last_change_ == 0) last_change_ = lane.devices().change_log().last;
    if (parts.rows.changes().cut(lane, last_change_, unit)) stage_ = Stage::done;
  } else if (prepare(lane, parts, unit)) {
    was_known_ = knows_device(lane, scope_.device);
    erase_commands(lane, parts, unit);
    if (scope_.is_whole()) {
      erase_all(lane, parts, fleet, unit);
    } else if (lanes.context().settings.planted != PlantedFault::keep_erased_state) {
      erase_range(lane, parts, fleet, unit);
    }
    fleet.erased().add(lane, scope_.device, {scope_.from, scope_.to}, unit);
    unit.submit(true);
    if (scope_.is_whole()) parts.outboxes.drop_waiting(lane, scope_.device);
    stage_ = Stage::change_log;
    return lanes.await_commits(scope_.device, request);
  }
  unit.submit(true);
  lanes.await_commits(scope_.device, request);
}

// Open commands are cancelled first. A step that overlapped their erasure would store them again,
// without their guards. The device is disconnected before that, or it would be notified of them.
bool DeviceErasure::prepare(LaneState& lane, LaneParts& parts, UnitDraft& unit) {
  if (!scope_.is_whole()) return !parts.commands.is_writing(scope_.device);
  const std::vector<const CommandRow*> open = lane.ledger().open_of(scope_.device);
  if (!open.empty() && !was_connected_ && parts.clients.find(scope_.device) != nullptr) {
    was_connected_ = parts.clients.is_settled(scope_.device);
    if (was_connected_) parts.clients.forget(lane, scope_.device, unit);
    return false;
  }
  for (const CommandRow* row : open)
    parts.commands.stop(lane, *row, CommandState::cancelled,
                        sentence(CommandReason::device_erased));
  return open.empty() && !parts.commands.is_writing(scope_.device) &&
         parts.clients.is_settled(scope_.device);
}

// A queue that outlived the row of a command would deliver it as a plain message after a restart.
void DeviceErasure::erase_commands(LaneState& lane, LaneParts& parts, UnitDraft& unit) {
  Session* continuing = nullptr;
  lane.ledger().each_of(scope_.device, [&](const CommandRow& row) {
    Session* const session = scope_.is_whole() ? nullptr : lane.find_session(row.session);
    const bool is_in_use = !has_ended(state_of(row)) ||
                           (session != nullptr && session->queue.is_open(row.queue_number));
    const bool is_covered = scope_.contains(row.created_at);
    if (is_in_use || !is_covered) {
      if (is_covered) report_.name(ErasureItem::left_commands, row.id);
      erase_result(lane, parts, row, unit);
      return true;
    }
    if (session != nullptr) continuing = session;
    parts.commands.erase(lane, row, unit);
    report_.count(ErasureItem::commands);
    return true;
  });
  if (continuing != nullptr) parts.queues.save_cursor(lane, *continuing, unit);
}

void DeviceErasure::erase_result(LaneState& lane, LaneParts& parts, const CommandRow& row,
                                 UnitDraft& unit) {
  const std::optional<MeasurementTimes> times = parts.commands.results().times_of(lane, row);
  if (!times && row.steps.back().at > scope_.to)
    report_.name(ErasureItem::left_undated_results, row.id);
  if (times ? !times->overlaps(scope_.from, scope_.to) : !scope_.contains(row.steps.back().at))
    return;
  parts.commands.erase_result(lane, row, unit);
  report_.count(ErasureItem::command_results);
}

void DeviceErasure::erase_all(LaneState& lane, LaneParts& parts, LaneFleet& fleet,
                              UnitDraft& unit) {
  NARU_INVARIANT(lane.ledger().usage_of(scope_.device).open == 0);  // See prepare().
  fleet.alerts().on_device_erased(lane, scope_.device, unit);
  fleet.traffic().forget(scope_.device);
  for (const auto& [kind, id] : parts.rows.names_of(lane, scope_.device)) {
    count_device_row(kind, *parts.rows.latest(lane, {kind, id}), report_);
    parts.rows.put(lane, {kind, id}, {}, unit);
  }
  was_connected_ = was_connected_ || parts.clients.find(scope_.device) != nullptr;
  parts.clients.forget(lane, scope_.device, unit);
  // Ending its connection or its attachment to a gateway must not bring the state back.
  NARU_INVARIANT(parts.rows.latest(lane, {DeviceRowKind::state, scope_.device}) == nullptr);
}

void DeviceErasure::erase_range(LaneState& lane, LaneParts& parts, LaneFleet& fleet,
                                UnitDraft& unit) {
  const ErasedTimes times{scope_, late_arrivals_};
  for (const auto& [kind, id] : parts.rows.names_of(lane, scope_.device)) {
    const Bytes& row = *parts.rows.latest(lane, {kind, id});
    if (GeoPosition fix; kind == DeviceRowKind::last_fix) {
      if (storage::decode_row(row, fix) && times.contains(fix.at))
        parts.rows.put(lane, {kind, id}, {}, unit);
    } else if (kind == DeviceRowKind::fix_doubt) {  // Drops a late coordinate that waits.
      parts.rows.put(lane, {kind, id},
                     FixDoubtRow{FixFilter::decode(nullptr, &row).doubt, {}}.encode(), unit);
    } else if (kind == DeviceRowKind::tags) {
      const DeviceTags tags = decode_tags(&row);
      for (const DeviceTag& tag : tags.tags) report_.name(ErasureItem::left_tags, tag.key);
    } else if (DeviceState state; kind == DeviceRowKind::state || kind == DeviceRowKind::shadow) {
      if (!storage::decode_row(row, state)) continue;
      if (erase_state_values(state, times, report_)) ++state.version;
      // Also without a removal: the stored document can have values that logged changes replace.
      parts.rows.put(lane, {kind, id}, storage::encode_row(state), unit);
    }
  }
  const LaneAlerts::Erased erased =
      fleet.alerts().erase_between(lane, scope_.device, scope_.from, scope_.to, unit);
  report_.count(ErasureItem::open_alerts, erased.alerts);
  report_.count(ErasureItem::open_trips, erased.trips);
}

}  // namespace naru::broker
