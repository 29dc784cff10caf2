// broker/session/leader/lane_guards.cpp
#include "broker/session/leader/lane_guards.hpp"

#include "storage/tables/schema.hpp"

namespace naru::broker {
namespace {

DeviceRowKind kind_of_guard(bool waits) {
  return waits ? DeviceRowKind::waiting_guard : DeviceRowKind::guard;
}

const Bytes* find_guard_row(const LaneState& lane, const CommandRow& command, bool waits) {
  return lane.devices().find({kind_of_guard(waits), name_in(command.device, command.id)});
}

}  // namespace

bool LaneGuards::has_waiting_guard(const LaneState& lane, const CommandRow& command) {
  return lane.devices().count(DeviceRowKind::waiting_guard) != 0 &&
         find_guard_row(lane, command, true) != nullptr;
}

std::optional<CommandGuard> LaneGuards::find(const LaneState& lane, const CommandRow& command) {
  const bool waits = has_waiting_guard(lane, command);
  const Bytes* const stored = find_guard_row(lane, command, waits);
  if (stored == nullptr) return std::nullopt;
  CommandGuard guard;
  if (!storage::decode_row(*stored, guard)) guard = {};  // An empty condition fails.
  guard.waits = waits;
  return guard;
}

void LaneGuards::put(LaneState& lane, const CommandRow& command, const CommandGuard& guard,
                     UnitDraft& unit) {
  rows_.put(lane, {kind_of_guard(guard.waits), name_in(command.device, command.id)},
            storage::encode_row(guard), unit);
}

void LaneGuards::erase(LaneState& lane, const CommandRow& command, UnitDraft& unit) {
  if (const auto guard = find(lane, command)) {
    rows_.put(lane, {kind_of_guard(guard->waits), name_in(command.device, command.id)}, {}, unit);
  }
}

Bytes LaneGuards::check(LaneState& lane, BytesView device, const CommandGuard& guard) const {
  for (const CommandDelivery* const each : context_.deliveries) {
    if (Bytes failure = each->find_guard_failure(lane, device, guard); !failure.empty())
      return failure;
  }
  return {};
}

bool LaneGuards::hold(LaneState& lane, const CommandRow& command) {
  const auto guard = has_waiting_guard(lane, command) ? find(lane, command) : std::nullopt;
  if (!guard || check(lane, command.device, *guard).empty()) return false;
  held_[lane.lane()][command.device].emplace(command.created_at, command.id);
  return true;
}

std::vector<Bytes> LaneGuards::take_held(BytesView device) {
  std::vector<Bytes> ids = held_ids(device);
  if (!ids.empty()) held_.of(device).erase(Bytes{device});
  return ids;
}

std::vector<Bytes> LaneGuards::held_ids(BytesView device) const {
  std::vector<Bytes> ids;
  auto& held = held_.of(device);
  const auto found = held.find(device);
  if (found == held.end()) return ids;
  ids.reserve(found->second.size());
  for (const auto& [created_at, id] : found->second) ids.push_back(id);
  return ids;
}

void LaneGuards::release(const CommandRow& command) {
  auto& held = held_.of(command.device);
  const auto found = held.find(command.device);
  if (found == held.end()) return;
  found->second.erase({command.created_at, command.id});
  if (found->second.empty()) held.erase(found);
}

}  // namespace naru::broker
