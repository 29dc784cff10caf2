// broker/session/erasure/device_erasure.cpp
#include "broker/session/erasure/device_erasure.hpp"

#include <algorithm>

#include "broker/session/fleet/lane_fleet.hpp"
#include "broker/session/leader/lane_parts.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {
namespace {

bool knows_device(const LaneState& lane, BytesView device) {
  return lane.devices().devices().contains(device) || lane.ledger().usage_of(device).bytes != 0 ||
         std::ranges::any_of(lane.streams(),
                             [&](const auto& each) { return each.second.knows(device); });
}

// Returns false if the section has no value from the scope's time.
bool remove_values(StateSection& section, const storage::ErasureScope& scope) {
  const StateLeaves leaves = section.leaves();
  for (const StateLeaf& leaf : leaves) {
    if (scope.contains(leaf.at))
      section.merge({{leaf.path, {}}}, leaf.at, StateSection::Order::always_wins);
  }
  return section.leaves().size() != leaves.size();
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
  } else if (prepare(lane, parts)) {
    was_known_ = knows_device(lane, scope_.device);
    erase_commands(lane, parts, unit);
    if (scope_.is_whole()) {
      erase_all(lane, parts, fleet, unit);
      unit.submit(true);
      parts.outboxes.drop_waiting(lane, scope_.device);
    } else {
      erase_range(lane, parts, fleet, unit);
      unit.submit(true);
    }
    stage_ = Stage::change_log;
    return lanes.await_commits(scope_.device, request);
  }
  unit.submit(true);
  lanes.await_commits(scope_.device, request);
}

// Open commands are cancelled first. A step that overlapped their erasure would store them again,
// without their guards.
bool DeviceErasure::prepare(LaneState& lane, LaneParts& parts) const {
  if (!scope_.is_whole()) return !parts.commands.is_writing(scope_.device);
  const std::vector<const CommandRow*> open = lane.ledger().open_of(scope_.device);
  for (const CommandRow* row : open)
    parts.commands.stop(lane, *row, CommandState::cancelled, "the device was erased");
  return open.empty() && !parts.commands.is_writing(scope_.device) &&
         parts.clients.is_settled(scope_.device);
}

// A queue that outlived the row of a command would deliver it as a plain message after a restart.
void DeviceErasure::erase_commands(LaneState& lane, LaneParts& parts, UnitDraft& unit) const {
  Session* continuing = nullptr;
  for (const CommandRow* row : lane.ledger().of(scope_.device, lane.ledger().ended())) {
    if (!has_ended(state_of(*row)) || !scope_.contains(row->created_at)) continue;
    if (Session* const session = scope_.is_whole() ? nullptr : lane.find_session(row->session)) {
      if (session->queue.is_open(row->queue_number)) continue;
      continuing = session;
    }
    parts.commands.erase(lane, *row, unit);
  }
  if (continuing != nullptr) parts.queues.save_cursor(lane, *continuing, unit);
}

void DeviceErasure::erase_all(LaneState& lane, LaneParts& parts, LaneFleet& fleet,
                              UnitDraft& unit) {
  for (const auto& [kind, id] : parts.rows.names_of(lane, scope_.device)) {
    parts.rows.put(lane, {kind, id}, {}, unit);
    if (kind == DeviceRowKind::state || kind == DeviceRowKind::shadow)
      fleet.replies().begin_write(scope_.device);
  }
  was_connected_ = parts.clients.find(scope_.device) != nullptr;
  parts.clients.forget(lane, scope_.device, unit);
}

void DeviceErasure::erase_range(LaneState& lane, LaneParts& parts, LaneFleet& fleet,
                                UnitDraft& unit) const {
  for (const auto& [kind, id] : parts.rows.names_of(lane, scope_.device)) {
    const Bytes& row = *parts.rows.latest(lane, {kind, id});
    if (GeoPosition fix; kind == DeviceRowKind::last_fix) {
      if (storage::decode_row(row, fix) && scope_.contains(fix.at))
        parts.rows.put(lane, {kind, id}, {}, unit);
    } else if (DeviceState state; kind == DeviceRowKind::state || kind == DeviceRowKind::shadow) {
      if (!storage::decode_row(row, state)) continue;
      if (remove_values(state.reported, scope_)) ++state.version;
      // Also without a removal: the stored document can have values that logged changes replace.
      parts.rows.put(lane, {kind, id}, storage::encode_row(state), unit);
      fleet.replies().begin_write(scope_.device);
    }
  }
  fleet.alerts().erase_between(lane, scope_.device, scope_.from, scope_.to, unit);
}

}  // namespace naru::broker
