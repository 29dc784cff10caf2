// broker/session/command/command_gate.cpp
#include "broker/session/command/command_gate.hpp"

#include <algorithm>

namespace naru::broker {
namespace {

using verdict::End, verdict::Wait;

// A guard's rejection looks like the device's own, so a command with a guard counts as withheld.
bool was_ended_by_device(const CommandRow& command, const CommandFacts& facts) {
  return device_may_report(state_of(command)) &&
         (state_of(command) != CommandState::rejected || !facts.guard);
}

std::optional<CommandVerdict> find_obstacle(const CommandRow& command, const CommandFacts& facts,
                                            CommandPurpose purpose) {
  using enum CommandPurpose;
  if (facts.hold == CommandHold::restore) return Wait{Wait::Reason::restore};
  if (facts.hold == CommandHold::clock) return Wait{Wait::Reason::clock};
  if (due_at(command) <= facts.now) return End{CommandState::expired};
  if (facts.hold == CommandHold::pause) return Wait{Wait::Reason::pause};
  if (purpose == reported_job) return std::nullopt;
  if (command.expires_at <= facts.now && purpose != started_job) return Wait{Wait::Reason::overdue};
  if (purpose == preview && state_of(command) > CommandState::delivered) return std::nullopt;
  if (!facts.is_sender_confirmed) return Wait{Wait::Reason::sender};
  if (!facts.guard || (purpose == preview && !facts.guard->waits)) return std::nullopt;
  Bytes failure = facts.check_guard(*facts.guard);
  if (failure.empty()) return std::nullopt;
  if (purpose != preview && purpose != delivery)
    return Wait{Wait::Reason::guard, std::move(failure)};
  if (facts.guard->waits) return Wait{Wait::Reason::waiting_guard, std::move(failure)};
  return End{CommandState::rejected, std::move(failure)};
}

}  // namespace

CommandVerdict decide(const CommandRow& command, const CommandFacts& facts,
                      CommandPurpose purpose) {
  if (has_ended(state_of(command))) {
    if (purpose == CommandPurpose::reported_job && was_ended_by_device(command, facts))
      return verdict::Send{command};
    return Wait{Wait::Reason::ended};
  }
  if (auto obstacle = find_obstacle(command, facts, purpose)) return std::move(*obstacle);
  const bool is_first = purpose == CommandPurpose::preview || purpose == CommandPurpose::delivery;
  if (facts.is_unheard && is_first && state_of(command) <= CommandState::sent)
    return Wait{Wait::Reason::unheard};
  if (purpose == CommandPurpose::preview) return Wait{Wait::Reason::device};
  return verdict::Send{command};
}

bool waits_for(const CommandVerdict& verdict, std::initializer_list<Wait::Reason> reasons) {
  const auto* const wait = std::get_if<Wait>(&verdict);
  return wait != nullptr && std::ranges::count(reasons, wait->reason) != 0;
}

std::optional<verdict::Send> send_of(const CommandVerdict& verdict) {
  const auto* const send = std::get_if<verdict::Send>(&verdict);
  return send != nullptr ? std::optional{*send} : std::nullopt;
}

}  // namespace naru::broker
