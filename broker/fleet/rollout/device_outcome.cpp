// broker/fleet/rollout/device_outcome.cpp
#include "broker/fleet/rollout/device_outcome.hpp"

#include <algorithm>

#include "broker/fleet/device/path_text.hpp"
#include "broker/session/command/command_ending.hpp"

namespace naru::broker {
namespace {

// Returns how far the time of the device's newest value is behind the arrival of its last report.
// Its clock may be behind, or count whole seconds.
WallMillis lag_of_reports(const DeviceEvidence& device) {
  const WallMillis arrival = device.context.reported_at;
  WallMillis newest = 0;
  for (const StateLeaf& leaf : device.reported.leaves()) newest = std::max(newest, leaf.at);
  return arrival - std::min(arrival, newest);
}

// Only values that were reported after the success count, since the old version goes on reporting
// during an installation.
DeviceOutcome judge_reports(const DeviceEvidence& device, const StateCondition& condition,
                            const StateCondition& negation) {
  using enum RolloutHealth;
  const CommandRow& command = *device.command;
  const WallMillis succeeded_at = command.steps.back().at;
  const WallMillis ended_at = succeeded_at - std::min(succeeded_at, lag_of_reports(device));
  const auto is_later = [ended_at](const StateLeaf& leaf) { return leaf.at >= ended_at; };
  if (std::ranges::none_of(device.reported.leaves(), is_later))
    return {unconfirmed, "it has not reported since its command succeeded"};
  bool has_value = condition.fields().paths().empty();
  for (const JsonPath& path : condition.fields().paths()) {
    const std::optional<WallMillis> at = device.reported.time_of(path);
    if (at && *at < ended_at)
      return {unconfirmed,
              "it has not reported " + path_text(path) + " since its command succeeded"};
    has_value = has_value || at.has_value();
  }
  Bytes failure = condition.check(command.device, device.reported, device.context);
  if (failure.empty()) return {healthy};
  const bool is_false =
      has_value && negation.check(command.device, device.reported, device.context).empty();
  return {is_false ? unhealthy : unconfirmed, std::move(failure)};
}

DeviceOutcome judge_command(const DeviceEvidence& device, const HealthRule& rule) {
  using enum RolloutHealth;
  const CommandRow& command = *device.command;
  const bool has_run = has_step(command, CommandState::running);
  switch (state_of(command)) {
    case CommandState::queued:
    case CommandState::sent:
    case CommandState::delivered:
    case CommandState::accepted: return {device.is_online ? in_progress : offline};
    case CommandState::running: return {unconfirmed, "it has sent no result", true};
    case CommandState::succeeded: break;
    case CommandState::failed: return {failed, {}, has_run};
    case CommandState::rejected: return {ending_of(command).is_by_guard() ? skipped : failed};
    case CommandState::expired:
      // A device that has only accepted its command may have waited for the guard or a pause.
      if (has_run || (has_step(command, CommandState::delivered) &&
                      !has_step(command, CommandState::accepted)))
        return {silent, "its command expired without a result", has_run};
      return {skipped};
    case CommandState::cancelled:
    case CommandState::superseded:
      return {skipped, {}, has_run || ending_of(command).reported_state >= CommandState::running};
  }
  DeviceOutcome outcome = rule.condition && rule.negation
                              ? judge_reports(device, *rule.condition, *rule.negation)
                              : DeviceOutcome{healthy};
  outcome.has_acted = true;
  return outcome;
}

}  // namespace

Result<HealthRule> HealthRule::parse(const Bytes& healthy, WallMillis report_within) {
  if (healthy.empty()) return HealthRule{{}, {}, report_within};
  auto condition = StateCondition::parse(healthy);
  if (!condition) return condition.error();
  auto negation = StateCondition::parse("not (" + healthy + ')');
  if (!negation) return negation.error();
  return HealthRule{std::move(*condition), std::move(*negation), report_within};
}

DeviceOutcome judge_device(const DeviceEvidence& device, const HealthRule& rule, WallMillis now) {
  if (device.command == nullptr) return {};
  if (device.successor != nullptr && state_of(*device.successor) >= CommandState::running)
    return {RolloutHealth::skipped, "the command " + device.successor->id + " has replaced it"};
  DeviceOutcome outcome = judge_command(device, rule);
  if (device.successor != nullptr) outcome.has_acted = false;
  if (outcome.health == RolloutHealth::unconfirmed &&
      now > device.command->steps.back().at + rule.report_within)
    outcome.health = RolloutHealth::silent;
  return outcome;
}

}  // namespace naru::broker
