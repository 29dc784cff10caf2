// broker/fleet/lane/guard_check.cpp
#include "broker/fleet/lane/guard_check.hpp"

#include <algorithm>
#include <set>
#include "broker/fleet/alert/state_reading.hpp"
#include "broker/rules/evidence.hpp"
#include "broker/stream/offset_gaps.hpp"

namespace naru::broker {

Bytes GuardCheck::check(LaneState& lane, BytesView device, const CommandGuard& guard) const {
  const LaneDeviceStates::Draft* const unwritten = telemetry_.unwritten(device);
  const LaneDeviceStates::Draft draft = unwritten != nullptr ? *unwritten : states_.open(device);
  if (draft.is_unreadable) return unreadable_state;
  const auto connection = guard.waits ? presence_.describe(lane, device) : std::nullopt;
  const WallMillis connected_at = connection ? connection->connected_at : 0;
  ConditionContext known = context_of_state(context_, rows_, lane, device, draft.state);
  known.now = context_.wall;
  Bytes failure =
      check_guard(guard, device, draft.state.reported, context_.wall, connected_at, known);
  const WallMillis lost_at = time_of_loss(lane.offset_floor(), context_.wall + clock_tolerance);
  if (failure.empty() && lost_at > connected_at &&
      !check_guard(guard, device, draft.state.reported, context_.wall, lost_at, known).empty())
    failure = "the values are not known: they were measured before a restore or a loss of data";
  if (guard.for_s != 0) {
    const std::uint64_t held_s =
        states_.runs().held_ms(lane, device, draft.state, guard, connected_at) / 1000;
    if (failure.empty() && held_s < guard.for_s) {
      failure = guard.condition + " has held for " + std::to_string(held_s) + " s, and for_s is " +
                std::to_string(guard.for_s);
    }
  }
  if (!failure.empty() || guard.max_age_s == 0 || doubted_.until == 0 ||
      context_.wall > doubted_.until + guard.max_age_s * 1000)
    return failure;
  if (const auto found = doubted_.reported.find(device); found != doubted_.reported.end()) {
    WallMillis since = doubted_.since;
    for (const WallMillis stale : found->second) {
      if (stale <= context_.wall + clock_tolerance) since = std::max(since, stale + 1);
    }
    if (check_guard(guard, device, draft.state.reported, context_.wall, since, known).empty())
      return {};
  }
  return "the age of the values is not known: they were reported before this node's "
         "clock went back, or before a boot without a synchronized clock";
}

void GuardCheck::doubt_times(WallMillis until) {
  doubted_ = {context_.wall, std::max(until, doubted_.until)};
}

void GuardCheck::trust_clock() {
  if (context_.wall > doubted_.until) doubted_ = {};
}

void GuardCheck::on_state(BytesView device) {
  constexpr std::size_t devices_max = 1'000'000;
  constexpr WallMillis commit_time_max = 5'000;
  if (doubted_.until == 0 || doubted_.reported.contains(device)) return;
  if (doubted_.reported.size() == devices_max) doubted_.reported.clear();
  std::set<WallMillis> stale;
  const LaneDeviceStates::Draft draft = states_.open(device);
  const WallMillis newest = newest_time(draft.state.reported.leaves(), context_.wall);
  for (const auto& leaf : draft.state.reported.leaves()) {
    const bool is_new = leaf.at == newest && context_.wall - leaf.at <= commit_time_max;
    if (!is_new && leaf.at >= doubted_.since && leaf.at <= doubted_.until) stale.insert(leaf.at);
  }
  doubted_.reported[Bytes{device}].assign(stale.begin(), stale.end());
}

}  // namespace naru::broker
