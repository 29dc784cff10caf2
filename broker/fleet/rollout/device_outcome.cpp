// broker/fleet/rollout/device_outcome.cpp
#include "broker/fleet/rollout/device_outcome.hpp"

#include <algorithm>

#include "broker/fleet/device/path_text.hpp"
#include "broker/session/command/command_ending.hpp"

namespace naru::broker {
namespace {

std::optional<WallMillis> first_step_at(const CommandRow& command, CommandState state) {
  const auto step = std::ranges::find(command.steps, state, &storage::CommandStep::state);
  return step == command.steps.end() ? std::nullopt : std::optional{step->at};
}

// A device can report once between its installation and its reply, as after a reboot. A value
// therefore counts from the start of the installation on. Values from before the reply can still be
// those of the old version, so they alone do not make a device unhealthy.
DeviceOutcome judge_reports(const DeviceEvidence& device, const StateCondition& condition,
                            const StateCondition& negation) {
  using enum RolloutHealth;
  const CommandRow& command = *device.command;
  const WallMillis ended_at = command.steps.back().at;
  const WallMillis begun_at =
      first_step_at(command, CommandState::running)
          .value_or(first_step_at(command, CommandState::delivered).value_or(ended_at));
  const auto is_later = [ended_at](const StateLeaf& leaf) { return leaf.at >= ended_at; };
  if (std::ranges::none_of(device.reported.leaves(), is_later))
    return {unconfirmed, "it has not reported since its command succeeded"};
  Bytes stale;
  bool has_later = false;
  for (const JsonPath& path : condition.fields().paths()) {
    const std::optional<WallMillis> at = device.reported.time_of(path);
    if (!at) continue;
    if (*at < begun_at) stale = path_text(path);
    if (*at >= ended_at) has_later = true;
  }
  if (!stale.empty()) return {unconfirmed, "it has not reported " + stale + " since the command"};
  Bytes failure = condition.check(command.device, device.reported, device.context);
  if (failure.empty()) return {healthy};
  const bool is_false = (has_later || condition.fields().paths().empty()) &&
                        negation.check(command.device, device.reported, device.context).empty();
  return {is_false ? unhealthy : unconfirmed, std::move(failure)};
}

DeviceOutcome judge_command(const DeviceEvidence& device, const HealthRule& rule) {
  using enum RolloutHealth;
  const CommandRow& command = *device.command;
  const bool has_run = first_step_at(command, CommandState::running).has_value();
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
      if (has_run || (first_step_at(command, CommandState::delivered) &&
                      !first_step_at(command, CommandState::accepted)))
        return {silent, "its command expired without a result", has_run};
      return {skipped};
    case CommandState::cancelled:
    case CommandState::superseded:
      return {skipped, {}, has_run || ending_of(command).reported_at.has_value()};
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
  DeviceOutcome outcome = judge_command(device, rule);
  if (outcome.health == RolloutHealth::unconfirmed &&
      now > device.command->steps.back().at + rule.report_within)
    outcome.health = RolloutHealth::silent;
  return outcome;
}

}  // namespace naru::broker
