// broker/session/leader/lane_guards.cpp
#include "broker/session/leader/lane_guards.hpp"

#include "broker/session/context/planted_fault.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {
namespace {

DeviceRowKind kind_of_guard(const CommandGuard& guard) {
  if (guard.for_s != 0) return DeviceRowKind::timed_guard;
  return guard.waits ? DeviceRowKind::waiting_guard : DeviceRowKind::guard;
}

const Bytes* find_guard_row(const LaneState& lane, const CommandRow& command, DeviceRowKind kind) {
  if (lane.devices().count(kind) == 0) return nullptr;
  return lane.devices().find({kind, name_in(command.device, command.id)});
}

}  // namespace

bool LaneGuards::has_waiting_guard(const LaneState& lane, const CommandRow& command) {
  return find_guard_row(lane, command, DeviceRowKind::waiting_guard) != nullptr ||
         find_guard_row(lane, command, DeviceRowKind::timed_guard) != nullptr;
}

// A row that cannot be decoded gives an empty condition, which fails.
std::optional<CommandGuard> LaneGuards::find(const LaneState& lane, const CommandRow& command) {
  if (const Bytes* const row = find_guard_row(lane, command, DeviceRowKind::timed_guard)) {
    TimedGuard timed;
    if (!storage::decode_row(*row, timed)) timed.guard = {.condition = {}, .for_s = 1};
    timed.guard.waits = true;
    return timed.guard;
  }
  const Bytes* const waiting = find_guard_row(lane, command, DeviceRowKind::waiting_guard);
  const Bytes* const stored =
      waiting != nullptr ? waiting : find_guard_row(lane, command, DeviceRowKind::guard);
  if (stored == nullptr) return std::nullopt;
  CommandGuard guard;
  if (!storage::decode_row(*stored, guard)) guard = {};
  guard.waits = waiting != nullptr;
  return guard;
}

void LaneGuards::put(LaneState& lane, const CommandRow& command, const CommandGuard& guard,
                     UnitDraft& unit) {
  rows_.put(lane, {kind_of_guard(guard), name_in(command.device, command.id)},
            guard.for_s != 0 ? storage::encode_row(TimedGuard{guard}) : storage::encode_row(guard),
            unit);
}

void LaneGuards::erase(LaneState& lane, const CommandRow& command, UnitDraft& unit) {
  if (const auto guard = find(lane, command))
    rows_.put(lane, {kind_of_guard(*guard), name_in(command.device, command.id)}, {}, unit);
}

Bytes LaneGuards::check(LaneState& lane, BytesView device, const CommandGuard& guard) const {
  if (context_.settings.planted == PlantedFault::ignore_guard_age && guard.max_age_s != 0) {
    CommandGuard ageless = guard;
    ageless.max_age_s = 0;
    return check(lane, device, ageless);
  }
  for (const CommandDelivery* const each : context_.deliveries) {
    if (Bytes failure = each->find_guard_failure(lane, device, guard); !failure.empty())
      return failure;
  }
  return {};
}

void LaneGuards::hold(const CommandRow& command) {
  held_.of(command.device)[command.device].emplace(command.created_at, command.id);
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
