// broker/session/fleet/guard_runs.cpp
#include "broker/session/fleet/guard_runs.hpp"

#include <algorithm>

namespace naru::broker {

ConditionContext context_of_state(const LaneContext& context, const DeviceRows& rows,
                                  const LaneState& lane, BytesView device, const DeviceState& state,
                                  Bytes& unwritten_fix) {
  return {context.settings.fleet.zones.get(), rows.latest(lane, {DeviceRowKind::tags, device}),
          state.last_fix_row(rows.latest(lane, {DeviceRowKind::last_fix, device}), unwritten_fix)};
}

std::uint64_t GuardRuns::held_ms(const LaneState& lane, BytesView device, const DeviceState& state,
                                 const CommandGuard& guard) const {
  const auto is_its = [&](const Entry& each) {
    return each.condition == guard.condition && each.max_age_s == guard.max_age_s;
  };
  Result<StateCondition> condition = StateCondition::parse(guard.condition);
  if (!condition) return 0;
  std::vector<Entry>& entries = runs_.of(device)[Bytes{device}];
  auto entry = std::ranges::find_if(entries, is_its);
  if (entry == entries.end()) {
    entry = entries.insert(
        entry, {guard.condition, guard.max_age_s, {std::move(*condition), guard.max_age_s}});
  }
  entry->asked_at = context_.store_now;
  Bytes unwritten_fix;
  entry->run.observe(device, state.reported, context_.wall,
                     context_of_state(context_, rows_, lane, device, state, unwritten_fix));
  return entry->run.held_ms();
}

void GuardRuns::observe(const LaneState& lane, BytesView device, const DeviceState& state) const {
  const auto found = runs_.of(device).find(device);
  if (found == runs_.of(device).end()) return;
  Bytes unwritten_fix;
  const ConditionContext known =
      context_of_state(context_, rows_, lane, device, state, unwritten_fix);
  for (Entry& each : found->second) each.run.observe(device, state.reported, context_.wall, known);
}

void GuardRuns::note_sample(BytesView device, const DeviceState& state, const StateLeaves& sample,
                            WallMillis at) const {
  const auto found = runs_.of(device).find(device);
  const auto is_late = [&](const StateLeaf& leaf) {
    return state.reported.has_newer(leaf.path, at);
  };
  if (found == runs_.of(device).end() || std::ranges::none_of(sample, is_late)) return;
  for (Entry& each : found->second) each.run.note_late(at);
}

// A waiting command asks after each report. A run without a report for max_age_s has ended anyway.
void GuardRuns::sweep() {
  constexpr StoreMillis interval = 10'000;
  if (context_.store_now < sweep_at_) return;
  sweep_at_ = context_.store_now + interval;
  const auto is_unused = [&](const Entry& each) {
    return each.asked_at + each.max_age_s * 1000 + interval < context_.store_now;
  };
  runs_.each([&](TextMap<std::vector<Entry>>& devices) {
    for (auto& [device, entries] : devices) std::erase_if(entries, is_unused);
    erase_if(devices, [](const auto& each) { return each.second.empty(); });
  });
}

}  // namespace naru::broker
