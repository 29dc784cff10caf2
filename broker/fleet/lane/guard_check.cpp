// broker/fleet/lane/guard_check.cpp
#include "broker/fleet/lane/guard_check.hpp"

#include <algorithm>
#include <set>
#include "broker/rules/evidence.hpp"
#include "storage/base/invariant.hpp"

namespace naru::broker {

TrustedSince GuardCheck::trusted_since(LaneState& lane, BytesView device,
                                       const CommandGuard& guard) const {
  TrustedSince trust;
  if (const auto connection = guard.waits ? presence_.describe(lane, device) : std::nullopt)
    trust.add(Distrust::connection, connection->connected_at);
  if (const auto lost_at = lane.loss(context_.wall)) trust.add(Distrust::loss, *lost_at);
  trust.add(Distrust::loss, refused_until_);
  trust.add(Distrust::clock, cut_off_of_clock(device, guard.max_age_s));
  return trust;
}

// The doubt ends by itself once every doubted time is older than max_age_s.
WallMillis GuardCheck::cut_off_of_clock(BytesView device, std::uint64_t max_age_s) const {
  if (max_age_s == 0 || doubted_.until == 0 || context_.wall > doubted_.until + max_age_s * 1000)
    return 0;
  const auto found = doubted_.reported.find(device);
  if (found == doubted_.reported.end()) return TrustedSince::never;
  WallMillis since = doubted_.since;
  for (const WallMillis stale : found->second) {
    if (stale <= context_.wall + clock_tolerance) since = std::max(since, stale + 1);
  }
  return since;
}

// The order of the refusals is: a value or the condition, a loss, for_s, the clock. check_guard()
// names the value that precedes the connection, in its order among the other faults of values.
Bytes GuardCheck::check(LaneState& lane, BytesView device, const CommandGuard& guard) const {
  const LaneDeviceStates::Draft* const unwritten = telemetry_.unwritten(device);
  const LaneDeviceStates::Draft draft = unwritten != nullptr ? *unwritten : states_.open(device);
  if (draft.is_unreadable) return unreadable_state;
  const TrustedSince trust = trusted_since(lane, device, guard);
  const WallMillis connected_at = trust.cut_off(Distrust::connection);
  ConditionContext known = context_of_state(context_, rows_, lane, device, draft.state);
  known.now = context_.wall;
  GuardReading reading =
      check_guard(guard, device, draft.state.reported, context_.wall, connected_at, known);
  // The first call begins the run, so it is made even for a guard that fails.
  const std::uint64_t held_s =
      guard.for_s == 0
          ? 0
          : states_.runs().held_ms(lane, device, draft.state, guard, connected_at) / 1000;
  if (!reading.failure.empty()) return std::move(reading.failure);
  const Distrust cause = trust.cause_against(reading.oldest_at);
  NARU_INVARIANT(cause != Distrust::connection);
  NARU_INVARIANT(guard.max_age_s == 0 || !reading.oldest_at ||
                 *reading.oldest_at + guard.max_age_s * 1000 >= context_.wall);
  if (cause == Distrust::loss)
    return "the values are not known: they were measured before a restore or a loss of data";
  if (held_s < guard.for_s) {
    return guard.condition + " has held for " + std::to_string(held_s) + " s, and for_s is " +
           std::to_string(guard.for_s);
  }
  if (cause == Distrust::none) return {};
  return "the age of the values is not known: they were reported before this node's "
         "clock went back, or before a boot without a synchronized clock";
}

void GuardCheck::doubt_times(WallMillis until) {
  refused_until_ = std::min(refused_until_, context_.wall);
  doubted_ = {context_.wall, std::max(until, doubted_.until)};
}

void GuardCheck::trust_clock() {
  states_.runs().restart_all();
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
