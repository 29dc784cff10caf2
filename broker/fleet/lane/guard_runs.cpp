// broker/fleet/lane/guard_runs.cpp
#include "broker/fleet/lane/guard_runs.hpp"

#include <algorithm>
#include <set>

#include "broker/session/leader/lane_guards.hpp"
#include "storage/base/invariant.hpp"

namespace naru::broker {

ConditionContext context_of_state(const LaneContext& context, const DeviceRows& rows,
                                  const LaneState& lane, BytesView device,
                                  const DeviceState& state) {
  return {context.settings.fleet.zones.get(), rows.latest(lane, {DeviceRowKind::tags, device}),
          &state.fixes, FixFilter::any_later_time, state.last_report_at()};
}

std::uint64_t GuardRuns::held_ms(const LaneState& lane, BytesView device, const DeviceState& state,
                                 const CommandGuard& guard, WallMillis connected_at) const {
  const auto is_its = [&](const Entry& each) {
    return each.condition == guard.condition && each.max_age_s == guard.max_age_s;
  };
  Result<StateCondition> condition = StateCondition::parse(guard.condition);
  if (!condition) return 0;
  std::vector<Entry>& entries = runs_.of(device)[Bytes{device}];
  auto entry = std::ranges::find_if(entries, is_its);
  if (entry == entries.end()) {
    drop_unused(lane, device, entries);
    entry = entries.insert(entries.end(), {guard.condition,
                                           guard.max_age_s,
                                           {std::move(*condition), guard.max_age_s},
                                           context_.wall});
  }
  entry->run.observe(device, state.reported, context_.wall,
                     context_of_state(context_, rows_, lane, device, state));
  return entry->run.held_ms(std::max(entry->begun_at, connected_at));
}

void GuardRuns::observe(const LaneState& lane, BytesView device, const DeviceState& state) const {
  const auto found = runs_.of(device).find(device);
  if (found == runs_.of(device).end()) return;
  NARU_INVARIANT(!found->second.empty());  // Or its reports would take the full merge for ever.
  const ConditionContext known = context_of_state(context_, rows_, lane, device, state);
  for (Entry& each : found->second) each.run.observe(device, state.reported, context_.wall, known);
}

bool GuardRuns::merge(const LaneState& lane, BytesView device, DeviceState& state,
                      const StateUpdate& sample, WallMillis at, StateSection::Order order) const {
  if (!follows(device)) return state.merge(sample, at, order);
  const auto is_late = [&](const Bytes& path) { return state.reported.has_newer(path, at); };
  if (std::ranges::any_of(sample.reported, is_late, &StateLeaf::path) ||
      std::ranges::any_of(sample.left_out, is_late))
    note_missed(device, at);
  const bool is_changed = state.merge(sample, at, order);
  observe(lane, device, state);
  return is_changed;
}

void GuardRuns::note_missed(BytesView device, WallMillis at) const {
  const auto found = runs_.of(device).find(device);
  if (found == runs_.of(device).end()) return;
  for (Entry& each : found->second) each.run.note_late(at);
}

void GuardRuns::drop_unused(const LaneState& lane, BytesView device, std::vector<Entry>& entries) {
  if (entries.empty()) return;
  std::set<std::pair<Bytes, std::uint64_t>> used;
  for (const CommandRow* const command : lane.ledger().open_of(device)) {
    std::optional<CommandGuard> guard = LaneGuards::find(lane, *command);
    if (guard && guard->for_s != 0) used.emplace(std::move(guard->condition), guard->max_age_s);
  }
  std::erase_if(
      entries, [&](const Entry& each) { return !used.contains({each.condition, each.max_age_s}); });
}

// One lane a tick, so that a campaign's runs stall no client.
void GuardRuns::sweep() {
  swept_ = static_cast<LaneId>((swept_ + 1) % cluster::lane_count);
  if (!context_.decides(swept_)) return;
  TextMap<std::vector<Entry>>& devices = runs_[swept_];
  for (auto& [device, entries] : devices) drop_unused(context_.led(swept_), device, entries);
  erase_if(devices, [](const auto& each) { return each.second.empty(); });
}

}  // namespace naru::broker
