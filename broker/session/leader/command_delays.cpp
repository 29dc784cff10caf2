// broker/session/leader/command_delays.cpp
#include "broker/session/leader/command_delays.hpp"

#include <algorithm>

#include "broker/session/command/command_ending.hpp"
#include "broker/session/context/planted_fault.hpp"
#include "broker/session/leader/lane_parts.hpp"
#include "storage/base/features_6.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {
namespace {

// A campaign must not make the backend wake a whole fleet.
bool notifies_by_default(const CommandRow& command) { return !is_campaign_command(command.id); }

// REQUIRES: the command is `queued` or `sent`. A device's progress repeats later states.
bool is_reported_undelivered(const CommandRow& command) {
  return std::ranges::adjacent_find(command.steps, {}, &storage::CommandStep::state) !=
         command.steps.end();
}

CommandReason reason_of_verdict(const CommandVerdict& decided) {
  using Reason = verdict::Wait::Reason;
  if (waits_for(decided, {Reason::restore, Reason::clock})) return CommandReason::held;
  if (waits_for(decided, {Reason::pause})) return CommandReason::paused;
  if (waits_for(decided, {Reason::sender})) return CommandReason::sender_unconfirmed;
  if (waits_for(decided, {Reason::unheard})) return CommandReason::reports_refused;
  return waits_for(decided, {Reason::waiting_guard}) ? CommandReason::waiting_for_guard
                                                     : CommandReason::none;
}

// For a command that nothing but its device's connection delays.
CommandReason reason_of_state(CommandState state) {
  if (state == CommandState::queued) return CommandReason::blocked;
  return state == CommandState::sent ? CommandReason::unacknowledged : CommandReason::no_reply;
}

// A device can withhold the PUBACK of a command until that has run, as naru-agent does.
bool is_behind_running_command(LaneState& lane, const CommandRow& command) {
  const Session* const session = lane.find_session(command.session);
  if (session == nullptr || session->commands.empty()) return false;
  const CommandRow* const first =
      lane.ledger().find(command.device, session->commands.begin()->second);
  return first != nullptr && device_may_report(state_of(*first)) && !has_ended(state_of(*first));
}

}  // namespace

CommandDelay CommandDelays::ask_protocols(const CommandRow& command) const {
  for (const CommandDelivery* const protocol : context_.deliveries) {
    CommandDelay delay = protocol->explain_delay(command);
    if (delay.reason != CommandReason::none) return delay;
  }
  return {};
}

bool CommandDelays::is_offline(const CommandRow& command, CommandReason of_protocol) const {
  if (of_protocol != CommandReason::none) return of_protocol == CommandReason::offline;
  return state_of(command) <= CommandState::sent &&
         parts_.clients.find_device(command.device) == nullptr;
}

// `offline` precedes the obstacles that waking the device can remove, such as a guard's old values.
CommandReason CommandDelays::find_obstacle(LaneState& lane, const CommandRow& command) const {
  using enum CommandReason;
  CommandFacts facts = parts_.commands.facts_of(lane, command);
  facts.now = 0;  // An expiry must not hide what has caused it.
  const CommandReason of_gate = reason_of_verdict(decide(command, facts, CommandPurpose::preview));
  if (of_gate == held || of_gate == paused) return of_gate;
  const CommandReason of_protocol = ask_protocols(command).reason;
  if (is_offline(command, of_protocol)) return offline;
  if (of_gate != none) return of_gate;
  if (of_protocol != none) return of_protocol;
  if (!parts_.commands.reply_fault(command).empty()) return unreadable_reply;
  const Presence* const presence = parts_.clients.find(command.device);
  const bool has_exit = command.session != 0 || (presence != nullptr && presence->takes_commands) ||
                        parts_.gateways.serving(command.device) != nullptr;
  return state_of(command) == CommandState::queued && !has_exit ? not_subscribed : none;
}

CommandReason CommandDelays::find(LaneState& lane, const CommandRow& command) const {
  const CommandState state = state_of(command);
  if (has_ended(state)) return ending_reason(command);
  const CommandReason obstacle = find_obstacle(lane, command);
  if (obstacle != CommandReason::none || state > CommandState::sent) return obstacle;
  const WallMillis since =
      std::ranges::find(command.steps, state, &storage::CommandStep::state)->at;
  const bool is_recent = context_.wall < since + ack_wait && since < context_.wall + ack_wait;
  return is_recent ? CommandReason::none : reason_of_state(state);
}

CommandReason CommandDelays::find_at_expiry(LaneState& lane, const CommandRow& command) const {
  const CommandReason obstacle = find_obstacle(lane, command);
  return obstacle != CommandReason::none ? obstacle : reason_of_state(state_of(command));
}

// ---- the sender's choice -----------------------------------------------------------------------

CommandDelays::Start CommandDelays::start_of(const CommandRow& command,
                                             std::optional<OfflineChoice> choice) const {
  const bool notifies = choice ? *choice != OfflineChoice::wait : notifies_by_default(command);
  if (!notifies || !context_.settings.cluster.supports(feature::undelivered_events) ||
      parts_.clients.find_device(command.device) != nullptr)
    return Start::waits;
  CommandRow queued = command;
  queued.steps.push_back({CommandState::queued, context_.wall});
  if (!is_offline(queued, ask_protocols(queued).reason)) return Start::waits;
  return choice == OfflineChoice::fail ? Start::fails : Start::is_reported;
}

void CommandDelays::put_choice(LaneState& lane, const CommandRow& command, OfflineChoice choice,
                               UnitDraft& unit) {
  if ((choice != OfflineChoice::wait) == notifies_by_default(command)) return;
  parts_.rows.put(lane, {DeviceRowKind::offline_choice, name_in(command.device, command.id)},
                  storage::encode_row(OfflineChoiceRow{choice}), unit);
}

void CommandDelays::erase_choice(LaneState& lane, const CommandRow& command, UnitDraft& unit) {
  if (lane.devices().count(DeviceRowKind::offline_choice) == 0) return;
  const Bytes id = name_in(command.device, command.id);
  if (parts_.rows.latest(lane, {DeviceRowKind::offline_choice, id}) != nullptr)
    parts_.rows.put(lane, {DeviceRowKind::offline_choice, id}, {}, unit);
}

// ---- the report --------------------------------------------------------------------------------

bool CommandDelays::may_need_report(const LaneState& lane, const CommandRow& command) const {
  if (state_of(command) > CommandState::sent ||
      !context_.settings.cluster.supports(feature::undelivered_events))
    return false;
  if (is_reported_undelivered(command) &&
      context_.settings.planted != PlantedFault::repeat_undelivered)
    return false;
  const bool has_choice = lane.devices().count(DeviceRowKind::offline_choice) != 0 &&
                          lane.devices().find({DeviceRowKind::offline_choice,
                                               name_in(command.device, command.id)}) != nullptr;
  return notifies_by_default(command) != has_choice;
}

void CommandDelays::check_in(const LaneState& lane, const CommandRow& command, StoreMillis pause) {
  context_.dues.set(DueKind::undelivered, lane.lane(), name_in(command.device, command.id),
                    std::max(context_.store_now + pause, attached_at_[lane.lane()]));
}

void CommandDelays::watch(const LaneState& lane, const CommandRow& command) {
  if (may_need_report(lane, command)) {
    check_in(lane, command, parts_.clients.find_device(command.device) != nullptr ? ack_wait : 0);
  } else {
    context_.dues.cancel(DueKind::undelivered, lane.lane(), name_in(command.device, command.id));
  }
}

void CommandDelays::on_disconnected(BytesView device) {
  const LaneId id = cluster::lane_of(device);
  if (!context_.lanes[id] || context_.led(id).ledger().open() == 0) return;
  const LaneState& lane = context_.led(id);
  for (const CommandRow* const command : lane.ledger().open_of(device)) {
    if (may_need_report(lane, *command)) check_in(lane, *command, 0);
  }
}

CommandReason CommandDelays::on_due(LaneState& lane, const CommandRow& command) {
  using enum CommandReason;
  if (!may_need_report(lane, command)) return none;
  const CommandRow& latest = *parts_.commands.latest(lane, command.device, command.id);
  CommandReason reason = may_need_report(lane, latest) ? find(lane, latest) : none;
  if (reason == blocked && is_behind_running_command(lane, latest)) reason = none;
  const bool is_reported = reason == offline || reason == not_subscribed || reason == blocked ||
                           reason == unacknowledged;
  // A write can fail. The end of any other obstacle calls watch().
  if (is_reported || reason == none) check_in(lane, command, retry_after);
  return is_reported ? reason : none;
}

}  // namespace naru::broker
