// broker/fleet/rollout/device_outcome.cpp
#include "broker/fleet/rollout/device_outcome.hpp"

#include <algorithm>

#include "broker/fleet/device/path_text.hpp"
#include "broker/session/command/command_ending.hpp"

namespace naru::broker {
namespace {

Bytes version_path() { return Bytes{firmware_field} + '\0'; }

// A device may report the version 2.0 as a number.
bool is_version(BytesView json, BytesView version) {
  Bytes scratch;
  const JsonSpan value = whole_json(json);
  return (value.kind == JsonSpan::Kind::text ? said(value, scratch) : value.raw) == version;
}

// Returns the command's state, or the one that the device has reported after a withdrawal.
CommandState reported_state_of(const CommandRow& command) {
  const std::optional<CommandState> late = ending_of(command).reported_state;
  return late && has_ended(*late) ? *late : state_of(command);
}

bool has_run(const CommandRow& command) {
  return has_step(command, CommandState::running) ||
         ending_of(command).reported_state == CommandState::running;
}

// An installation needs the permission that makes its command `running`.
bool has_installed_nothing(const CommandRow& command) {
  return command.name == firmware_command && !has_run(command);
}

// Returns the time of the success by the device's clock, which may be behind, or count whole
// seconds. The device's newest value was measured when its last report arrived.
WallMillis in_device_time(const DeviceEvidence& device, WallMillis succeeded_at) {
  const WallMillis arrival = device.context.reported_at;
  const WallMillis newest = newest_time(device.reported.leaves(), UINT64_MAX);
  return succeeded_at - std::min(succeeded_at, arrival - std::min(arrival, newest));
}

// Returns the `firmware` that has followed the success, as JSON, or an empty string. An update of
// the state is no report, and is dated by its arrival. A clock can be a little ahead, so another
// version counts only when it cannot be from before the success.
BytesView find_later_version(const DeviceEvidence& device, WallMillis succeeded_at,
                             BytesView wanted) {
  if (!device.arrived_version.empty()) return device.arrived_version;
  const StateLeaf* const leaf = device.reported.find(version_path());
  if (leaf == nullptr) return {};
  const WallMillis doubt = is_version(leaf->value, wanted) ? 0 : clock_tolerance;
  // A report in the millisecond of the success can have come before it.
  return leaf->at > succeeded_at + doubt ? BytesView{leaf->value} : BytesView{};
}

DeviceOutcome judge_reports(const DeviceEvidence& device, const HealthRule& rule,
                            WallMillis ended_at) {
  using enum RolloutHealth;
  if (!rule.condition || !rule.negation) return {healthy};
  const StateCondition &condition = *rule.condition, &negation = *rule.negation;
  const CommandRow& command = *device.command;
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

// The version goes by its arrival, since the reboot of an update often changes the device's clock.
DeviceOutcome judge_update(const DeviceEvidence& device, const HealthRule& rule,
                           WallMillis succeeded_at, const Bytes& wanted) {
  using enum RolloutHealth;
  const BytesView version = find_later_version(device, succeeded_at, wanted);
  const bool reads_version =
      !rule.condition ||
      std::ranges::contains(rule.condition->fields().paths(), JsonPath{Bytes{firmware_field}});
  DeviceOutcome outcome{healthy};
  if (rule.condition) {
    const WallMillis ended_at = in_device_time(device, succeeded_at);
    StateSection reported = device.reported;
    if (!version.empty())
      reported.merge({{version_path(), Bytes{version}}}, ended_at,
                     StateSection::Order::always_wins);
    outcome = judge_reports({.command = device.command,
                             .is_online = device.is_online,
                             .reported = reported,
                             .context = device.context,
                             .image = device.image},
                            rule, ended_at);
  } else if (!version.empty() && !is_version(version, wanted)) {
    outcome = {unhealthy,
               "it reports firmware " + Bytes{version.substr(0, 80)} + ", not " + wanted};
  }
  if (!version.empty() || !reads_version || !device.reported.has(version_path())) return outcome;
  // A version that may be from before the success proves no health, and if it is old no harm.
  if (outcome.health == unhealthy && !find_version(device.reported, wanted).empty()) return outcome;
  return {unconfirmed, "it has not reported firmware since its command succeeded"};
}

// Only values that were reported after the success count, since the old version goes on reporting
// during an installation.
DeviceOutcome judge_success(const DeviceEvidence& device, const HealthRule& rule) {
  using enum RolloutHealth;
  const CommandRow& command = *device.command;
  const WallMillis succeeded_at = time_of_success(command).value_or(0);
  const std::optional<FirmwareImage>& image = device.image;
  DeviceOutcome outcome = image ? judge_update(device, rule, succeeded_at, image->version)
                                : judge_reports(device, rule, in_device_time(device, succeeded_at));
  if (image && has_installed_nothing(command) &&
      (outcome.health == healthy || !find_version(device.reported, image->version).empty()))
    return {skipped, "it has installed nothing, since it already runs " + image->version};
  outcome.has_acted = true;
  return outcome;
}

DeviceOutcome judge_command(const DeviceEvidence& device, const HealthRule& rule) {
  using enum RolloutHealth;
  const CommandRow& command = *device.command;
  switch (reported_state_of(command)) {
    case CommandState::queued:
    case CommandState::sent:
    case CommandState::delivered:
    case CommandState::accepted: return {device.is_online ? in_progress : offline};
    case CommandState::running: return {unconfirmed, "it has sent no result", true};
    case CommandState::succeeded: break;
    case CommandState::failed: return {failed, {}, has_run(command)};
    case CommandState::rejected: return {ending_of(command).is_by_guard() ? skipped : failed};
    case CommandState::expired:
      // A device that has only accepted its command may have waited for the guard or a pause.
      if (has_run(command) || (has_step(command, CommandState::delivered) &&
                               !has_step(command, CommandState::accepted)))
        return {silent, "its command expired without a result", has_run(command)};
      return {skipped, "its command has expired before it acted"};
    case CommandState::cancelled:
    case CommandState::superseded:
      // The installation may have broken the device, which must not vanish among the skipped ones.
      if (command.name == firmware_command && has_run(command))
        return {unconfirmed, "it was allowed to install, and has sent no result", true};
      return {skipped, {}, has_run(command)};
  }
  return judge_success(device, rule);
}

WallMillis time_of_last_reply(const CommandRow& command) {
  WallMillis at = 0;
  for (const storage::CommandStep& step : command.steps) {
    if (!has_ended(step.state)) at = step.at;
  }
  return time_of_success(command).value_or(at);
}

// Returns true if the later command has changed the device, or may have.
bool may_have_replaced(const CommandRow& later) {
  const CommandState state = reported_state_of(later);
  if (state == CommandState::succeeded) return !has_installed_nothing(later);
  return has_run(later) && state != CommandState::failed && state != CommandState::rejected;
}

// Returns true if the later command has replaced the effect of the earlier one, or is going to.
bool is_successor(const CommandRow& later) {
  return !has_ended(state_of(later)) || (time_of_success(later) && may_have_replaced(later));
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

std::optional<WallMillis> time_of_success(const CommandRow& command) {
  if (reported_state_of(command) != CommandState::succeeded) return std::nullopt;
  return ending_of(command).reported_at.value_or(command.steps.back().at);
}

BytesView find_version(const StateSection& reported, BytesView version) {
  const StateLeaf* const leaf = reported.find(version_path());
  return leaf != nullptr && is_version(leaf->value, version) ? BytesView{leaf->value} : BytesView{};
}

DeviceOutcome judge_device(const DeviceEvidence& device, const HealthRule& rule, WallMillis now) {
  if (device.command == nullptr) return {};
  DeviceOutcome outcome = judge_command(device, rule);
  outcome.has_acted = outcome.has_acted && std::ranges::none_of(device.later, is_successor);
  if (const auto later = std::ranges::find_if(device.later, may_have_replaced);
      later != device.later.end())
    return {RolloutHealth::skipped, "the command " + later->id + " has replaced it",
            outcome.has_acted};
  if (outcome.health == RolloutHealth::unconfirmed &&
      now > time_of_last_reply(*device.command) + rule.report_within)
    outcome.health = RolloutHealth::silent;
  return outcome;
}

}  // namespace naru::broker
