#include "broker/session/leader/lane_commands.hpp"

#include <algorithm>
#include <ranges>
#include <set>

#include <nlohmann/json.hpp>

#include "broker/session/command/command_ending.hpp"
#include "broker/session/command/command_event.hpp"
#include "broker/session/command/command_grant.hpp"
#include "broker/session/context/command_route.hpp"
#include "broker/session/context/planted_fault.hpp"
#include "broker/session/leader/command_quota.hpp"
#include "broker/session/leader/device_event.hpp"
#include "broker/session/leader/lane_parts.hpp"
#include "broker/session/topics/aws_topics.hpp"
#include "broker/session/topics/device_topics.hpp"
#include "broker/text/json/exact_json.hpp"
#include "cluster/lanes/lane_id.hpp"
#include "storage/base/byte_writer.hpp"

namespace naru::broker {

using namespace storage;  // NOLINT: the records are the vocabulary of this file.

namespace {

constexpr std::uint8_t response_topic = 0x08;
constexpr std::uint8_t correlation_data = 0x09;

const CommandRow* find_by_name(const LaneState& lane, BytesView name) {
  const std::size_t zero = name.find('\0');
  return lane.ledger().find(name.substr(0, zero), name.substr(zero + 1));
}

// For a map by name_in().
auto entries_of_device(const auto& commands, BytesView device) {
  return std::ranges::subrange{commands.lower_bound(name_in(device, {})),
                               commands.lower_bound(Bytes{device} + '\1')};
}

// An earlier delivery may have reached the device, whose result then has the last word. A device's
// own rejection always follows `delivered`, and so does the guard's rejection of a fetched job.
bool was_stopped_by_guard(const CommandRow& row) {
  return state_of(row) == CommandState::rejected &&
         (row.steps[row.steps.size() - 2].state <= CommandState::sent ||
          (row.steps[row.steps.size() - 2].state == CommandState::delivered &&
           ending_of(row).is_by_guard()));
}

bool has_left_queue(const Session& session, const CommandRow& row) {
  return row.queue_number <= session.queue.last() && !session.queue.is_open(row.queue_number);
}

// `command` is a NewCommand or a CommandRow.
const CommandGrant* find_grant(const FleetSettings& fleet, const CommandSender& sender,
                               const auto& command) {
  if (!sender.mqtt || !fleet.command_grants) return nullptr;
  return fleet.command_grants->find(sender.mqtt->user, command.device, command.name, command.group);
}

// A grant without command names counts as a token without them.
bool is_limited_to_names(const FleetSettings& fleet, const CommandSender& sender,
                         const auto& command) {
  const CommandGrant* const grant = find_grant(fleet, sender, command);
  return sender.is_limited && (grant == nullptr || !grant->commands.empty());
}

}  // namespace

LaneCommands::LaneCommands(LaneContext& context, LaneParts& parts, Publisher& publisher)
    : context_(context),
      parts_(parts),
      publisher_(publisher),
      guards_(context, parts.rows),
      holds_(context, parts.rows),
      results_(context, parts.rows),
      senders_(context, parts.rows, publisher),
      reports_(context, parts.outboxes, publisher),
      unheard_(context, parts),
      delays_(context, parts) {}

Bytes LaneCommands::body_of(const CommandRow& row) const {
  nlohmann::ordered_json body;
  body["id"] = row.id;
  body["name"] = row.name;
  body["payload"] = parse_exact_json(row.payload, scan_depth_max).value_or(row.payload);
  body["expires_at"] = row.expires_wall;
  const CommandSigner* const signer = context_.settings.fleet.signer.get();
  if (signer == nullptr) return dump_exact_json(body);
  body["device"] = row.device;
  return signer->sign(dump_exact_json(body));
}

MessageRef LaneCommands::message_of(const verdict::Send& send) {
  return make_message(send.command());
}

MessageRef LaneCommands::message_of(const verdict::Send& send, const MessageRef& queued) {
  MessageView view = queued->view();
  if (is_aws_topic(view.topic)) return queued;  // That form has no signature.
  const Bytes body = body_of(send.command());
  view.payload = body;
  return Message::make(view);
}

MessageRef LaneCommands::make_message(const CommandRow& row) {
  const Bytes topic = command_topic(context_.settings.command_prefix, row.device, row.id);
  const Bytes payload = body_of(row);
  Bytes properties;
  ByteWriter writer{properties};
  writer.u8(response_topic);
  writer.block16(topic + "/reply");
  writer.u8(correlation_data);
  writer.block16(row.id);
  MessageView view;
  view.origin = publisher_.next_origin();
  view.stamp.received_at = context_.wall;
  view.expires_at = row.expires_at;
  view.qos = 1;
  view.topic = topic;
  view.properties = properties;
  view.payload = payload;
  return Message::make(view);
}

// The command as it will be once everything appended is committed.
const CommandRow* LaneCommands::latest(const LaneState& lane, BytesView device,
                                       BytesView id) const {
  const auto found = latest_[lane.lane()].find(name_in(device, id));
  return found != latest_[lane.lane()].end() ? &found->second.row : lane.ledger().find(device, id);
}

bool LaneCommands::is_ending(LaneState& lane, const CommandRow& row) {
  const CommandRow* const now = latest(lane, row.device, row.id);
  return now == nullptr || has_ended(state_of(*now));
}

bool LaneCommands::forget_latest(const CommandRow& row) {
  auto& pending = latest_.of(row.device);
  const auto found = pending.find(name_in(row.device, row.id));
  if (found == pending.end()) return true;
  std::vector<bool>& in_flight = found->second.in_flight;
  const bool is_step = in_flight.front();
  in_flight.erase(in_flight.begin());
  if (in_flight.empty()) pending.erase(found);
  return is_step;
}

void LaneCommands::put(LaneState& lane, CommandRow row, UnitDraft& unit, MessageRef message) {
  LatestCommand& latest = latest_[lane.lane()][name_in(row.device, row.id)];
  latest.row = row;
  latest.in_flight.push_back(true);
  context_.notify(&DeviceEvents::on_command_written, lane, row, unit);
  if (message) {
    Enqueued body{
        Message::encoded_of(message), {Reference{row.session, row.queue_number, 1, {}}}, false};
    unit.add(lane, std::move(body), std::move(message));
  }
  if (row.group.empty()) return unit.add(lane, CommandPut{std::move(row)}), void();
  unit.add(lane, CommandPutIn{std::move(row)});
}

MessageRef LaneCommands::reserve_in_session(LaneState& lane, CommandRow& row) {
  Client* const client = lane.find_client(row.device);
  if (client == nullptr || !client->session || context_.ask(&CommandDelivery::claims, row))
    return nullptr;
  Session& session = *client->session;
  if (!takes_commands(context_.settings, session.filters, row.device, row.id)) return nullptr;
  MessageRef message =
      command_for(context_.settings, session.filters, row.device, row.id, make_message(row));
  row.session = session.number;
  row.queue_number = session.queue.reserve();
  return message;
}

Ledger::Usage LaneCommands::usage_of(const LaneState& lane, BytesView device) const {
  Ledger::Usage usage = lane.ledger().usage_of(device);
  for (const auto& [name, pending] : entries_of_device(latest_[lane.lane()], device)) {
    const CommandRow* const stored = lane.ledger().find(device, pending.row.id);
    // One that is ending takes memory until that is committed.
    if (stored != nullptr && has_ended(state_of(*stored))) continue;
    usage.bytes += memory_of(pending.row);
    stored != nullptr ? usage.bytes -= memory_of(*stored) : ++usage.open;
  }
  return usage;
}

std::optional<QuotaRefusal> LaneCommands::check_room(const NewCommand& command) {
  const LaneId id = cluster::lane_of(command.device);
  if (!context_.decides(id) || latest(context_.led(id), command.device, command.id) != nullptr)
    return {};
  const CommandSenders::Usage own = command.sender.is_limited
                                        ? senders_.usage_of(command.device, command.sender.token_id)
                                        : CommandSenders::Usage{};
  if (is_limited_to_names(context_.settings.fleet, command.sender, command))
    return check_token_quota(context_, own, command.payload.size());
  const LaneState& lane = context_.led(id);
  const auto is_counted = [&](const Bytes& held) {
    const CommandRow* const row = lane.ledger().find(command.device, held);
    if (row == nullptr) return false;
    const CommandSender sender = CommandSenders::find(lane, *row);
    return !sender.is_limited || sender.token_id == command.sender.token_id;
  };
  if (command.guard && command.guard->waits &&
      std::cmp_greater_equal(std::ranges::count_if(guards_.held_ids(command.device), is_counted),
                             held_commands_max)) {
    return QuotaRefusal{"32 commands of this device are waiting for their guards; cancel some"};
  }
  Ledger::Usage usage = usage_of(lane, command.device);
  const CommandSenders::Usage limited = senders_.usage_of(command.device, {});
  usage.open -= std::min(usage.open, limited.open - own.open);
  usage.bytes -= std::min(usage.bytes, limited.bytes - own.bytes);
  return check_command_quota(context_, usage, command.payload.size());
}

Bytes LaneCommands::check_room(LaneState& lane, BytesView device, BytesView id, BytesView result) {
  const CommandRow* const row = latest(lane, device, id);
  if (row == nullptr || result.size() <= row->result.size()) return {};
  return check_result_quota(context_, usage_of(lane, device), result.size());
}

bool LaneCommands::submit(const NewCommand& command, std::uint64_t request) {
  LaneState& lane = context_.led(cluster::lane_of(command.device));
  if (latest(lane, command.device, command.id) != nullptr) {
    context_.output.answered.push_back({request, false});
    return false;
  }
  if (!context_.room.ledger) {
    ++context_.counters.refused_disk_full;
    context_.output.answered.push_back({request, true});
    return false;
  }
  ++context_.counters.commands;
  CommandRow row;
  row.device = command.device;
  row.id = command.id;
  row.name = command.name;
  row.payload = command.payload;
  row.group = command.group;
  // It orders the open commands of a device, also within a millisecond or when the clock was set
  // back.
  row.created_at = std::max(context_.wall, lane.ledger().newest_open_at(command.device) + 1);
  for (const auto& [name, pending] : entries_of_device(latest_[lane.lane()], command.device))
    row.created_at = std::max(row.created_at, pending.row.created_at + 1);
  row.expires_wall = command.expires_wall;
  row.expires_at = command.expires_at;
  const CommandDelays::Start start = delays_.start_of(row, command.if_offline);
  const bool fails = start == CommandDelays::Start::fails;
  const bool waits = command.guard && command.guard->waits;
  MessageRef message = waits || fails ? nullptr : reserve_in_session(lane, row);
  UnitDraft unit{context_.units};
  if (!fails) supersede(lane, row, unit);
  add_step(lane, row, CommandState::queued, unit, &command.sender);
  if (fails) {
    row.result = reason_result(sentence(CommandReason::offline));
    add_step(lane, row, CommandState::rejected, unit, &command.sender);
  } else if (start == CommandDelays::Start::is_reported) {
    add_step(lane, row, CommandState::queued, unit, &command.sender, CommandReason::offline);
  }
  // These precede the command, which can be delivered as soon as it is applied.
  senders_.put(lane, row, command.sender, unit);
  if (command.guard) guards_.put(lane, row, *command.guard, unit);
  if (command.if_offline) delays_.put_choice(lane, row, *command.if_offline, unit);
  put(lane, std::move(row), unit, std::move(message));
  unit.request(request);
  unit.submit(true);
  return true;
}

bool LaneCommands::is_granted(const NewCommand& command) const {
  return !command.sender.mqtt ||
         find_grant(context_.settings.fleet, command.sender, command) != nullptr;
}

bool LaneCommands::has_name_limit(const LaneState& lane, const CommandRow& row) const {
  return is_limited_to_names(context_.settings.fleet, senders_.latest(lane, row), row);
}

bool LaneCommands::report_again(const NewCommand& command, std::uint64_t request) {
  LaneState& lane = context_.led(cluster::lane_of(command.device));
  const CommandRow* const row = latest(lane, command.device, command.id);
  if (row == nullptr || !command.sender.mqtt || !context_.decides(lane.lane())) return false;
  const CommandSender stored = senders_.latest(lane, *row);
  if (!stored.mqtt || stored.mqtt->user != command.sender.mqtt->user) return false;
  UnitDraft unit{context_.units};
  const bool keeps_topic = command.sender.mqtt->response_topic.empty();
  senders_.put_mqtt(lane, *row, keeps_topic ? *stored.mqtt : *command.sender.mqtt, unit);
  reports_.add(lane, *row, command.sender, unit);
  unit.request(request);
  unit.submit(true);
  return true;
}

void LaneCommands::add_step(LaneState& lane, CommandRow& row, CommandState state, UnitDraft& unit,
                            const CommandSender* new_sender, CommandReason delay) {
  if (row.steps.size() >= progress_steps_max && state == state_of(row)) row.steps.pop_back();
  row.steps.push_back({state, context_.wall});
  const CommandSender sender = new_sender != nullptr ? *new_sender : senders_.latest(lane, row);
  reports_.add(lane, row, sender, unit, delay);
  const Bytes& stream = context_.settings.fleet.command_stream;
  if (stream.empty()) return;
  const MessageRef event =
      make_device_event(publisher_, row.device, event_topic("commands", row.device),
                        command_event(row, sender, delay), {0, 0, context_.wall},
                        results_.event_properties(lane, row));
  parts_.streams.append_event(lane, stream, event, unit);
}

CommandFacts LaneCommands::facts_of(LaneState& lane, const CommandRow& row) const {
  const bool ignores_hold = context_.settings.planted == PlantedFault::ignore_hold;
  return {context_.store_now,
          ignores_hold ? CommandHold::none : holds_.reason(lane, row),
          senders_.is_confirmed(lane, row),
          LaneGuards::find(lane, row),
          [this, &lane, &row](const CommandGuard& guard) {
            return guards_.check(lane, row.device, guard);
          },
          unheard_.contains(row.device)};
}

CommandVerdict LaneCommands::decide(LaneState& lane, const CommandRow& row,
                                    CommandPurpose purpose) const {
  const CommandRow* const now = latest(lane, row.device, row.id);
  if (now == nullptr) return verdict::Wait{verdict::Wait::Reason::ended};
  return broker::decide(*now, facts_of(lane, row), purpose);
}

// An expiry needs nothing here, because the command's timer is due and records it.
CommandVerdict LaneCommands::pass_gate(LaneState& lane, const CommandRow& row,
                                       CommandPurpose purpose) {
  CommandVerdict decided = decide(lane, row, purpose);
  const auto* const end = std::get_if<verdict::End>(&decided);
  if (waits_for(decided, {verdict::Wait::Reason::sender})) {
    senders_.defer(lane, row);
  } else if (waits_for(decided, {verdict::Wait::Reason::waiting_guard})) {
    guards_.hold(row);
  } else if (waits_for(decided, {verdict::Wait::Reason::unheard})) {
    unheard_.defer(row.device);
  } else if (end != nullptr && end->state == CommandState::rejected) {
    const std::optional<CommandGuard> guard = LaneGuards::find(lane, row);
    stop(lane, row, end->state, guard_reason(end->guard_failure), guard ? &*guard : nullptr);
  }
  return decided;
}

void LaneCommands::on_state(LaneState& lane, BytesView device) {
  for (const Bytes& id : guards_.take_held(device)) {
    const CommandRow* const row = lane.ledger().find(device, id);
    if (row != nullptr) release(lane, *row);
  }
}

void LaneCommands::release(LaneState& lane, const CommandRow& row) {
  if (!is_ready(pass_gate(lane, row, CommandPurpose::preview))) return;
  delays_.watch(lane, row);
  queue(lane, row);
  offer_to_device(lane, row, CommandState::sent);
  context_.notify(&DeviceEvents::on_command_released, lane, row.device);
}

void LaneCommands::follow_senders() {
  using Right = CommandSenders::Right;
  for (const auto& [lane, row, right] : senders_.decide()) {
    if (right == Right::valid) {
      release(*lane, *row);
    } else if (right == Right::revoked) {
      stop(*lane, *row, CommandState::cancelled,
           sentence(CommandSenders::find(*lane, *row).mqtt ? CommandReason::grant_removed
                                                           : CommandReason::token_revoked));
    } else {
      step(*lane, row->device, row->id, CommandState::expired, true);
    }
  }
}

void LaneCommands::release_heard() {
  for (const Bytes& device : unheard_.take_heard()) {
    LaneState& lane = context_.led(cluster::lane_of(device));
    for (const CommandRow* row : lane.ledger().open_of(device)) {
      const CommandRow& now = *latest(lane, device, row->id);
      if (state_of(now) > CommandState::sent) continue;
      // The write of take_from_queue() may have failed.
      const Session* const session = session_of(lane, now);
      if (session != nullptr && has_left_queue(*session, now)) take_from_queue(lane, now);
      release(lane, *row);
    }
  }
}

void LaneCommands::take_from_queue(LaneState& lane, CommandRow row) {
  UnitDraft unit{context_.units};
  if (Session* const session = lane.find_session(row.session)) {
    if (session->queue.is_open(row.queue_number)) session->queue.drop(row.queue_number);
    session->commands.erase(row.queue_number);
    parts_.queues.save_cursor(lane, *session, unit);
  }
  row.session = row.queue_number = 0;
  put(lane, std::move(row), unit, nullptr);
  unit.submit(true);
}

// A command that is deferred leaves its queue without a record.
Session* LaneCommands::session_of(LaneState& lane, const CommandRow& row) {
  Session* const session = lane.find_session(row.session);
  const bool has_left =
      session != nullptr && has_left_queue(*session, row) &&
      (LaneGuards::has_waiting_guard(lane, row) || CommandSenders::find(lane, row).is_limited ||
       CommandHolds::find_pause(lane, row));
  return has_left ? nullptr : session;
}

void LaneCommands::stop(LaneState& lane, const CommandRow& row, CommandState state,
                        BytesView reason, const CommandGuard* failed_guard) {
  CommandRow ended = *latest(lane, row.device, row.id);
  if (has_ended(state_of(ended))) return;
  ended.result = reason_result(reason);
  UnitDraft unit{context_.units};
  if (failed_guard != nullptr) results_.note_rejection(lane, ended, *failed_guard, unit);
  add_step(lane, ended, state, unit);
  put(lane, std::move(ended), unit, nullptr);
  unit.submit(true);
}

// In a group the newest wins: those that are open have ended when it is on disk.
void LaneCommands::supersede(LaneState& lane, const CommandRow& by, UnitDraft& unit) {
  if (by.group.empty()) return;
  std::set<Bytes> ids;
  for (Bytes& id : lane.ledger().open_in_group(by.device, by.group)) ids.insert(std::move(id));
  for (const auto& [name, pending] : entries_of_device(latest_[lane.lane()], by.device)) {
    if (pending.row.group == by.group) ids.insert(pending.row.id);
  }
  for (const Bytes& id : ids) {
    append_step(lane, by.device, id, CommandState::superseded, {}, unit);
  }
}

// A command that waits in the ledger alone enters the session that has subscribed to it.
void LaneCommands::queue(LaneState& lane, const CommandRow& row) {
  const CommandRow* const now = latest(lane, row.device, row.id);
  if (now == nullptr || state_of(*now) > CommandState::sent) return;
  if (session_of(lane, *now) != nullptr || !is_ready(pass_gate(lane, row, CommandPurpose::preview)))
    return;
  CommandRow changed = *now;
  MessageRef message = reserve_in_session(lane, changed);
  if (!message) return;
  UnitDraft unit{context_.units};
  // Its earlier place must be gone on disk too, or a restart would send that copy without a guard.
  if (Session* const left = lane.find_session(now->session))
    parts_.queues.save_cursor(lane, *left, unit);
  put(lane, std::move(changed), unit, std::move(message));
  unit.submit(true);
}

void LaneCommands::queue_all(LaneState& lane, BytesView device) {
  for (const CommandRow* row : lane.ledger().open_of(device)) queue(lane, *row);
}

// A command that has ended is not for its device any more. One it may have seen keeps its packet
// id until the device answers, or comes back.
void LaneCommands::withdraw(LaneState& lane, Session& session, const CommandRow& row) {
  SessionQueue& queue = session.queue;
  const std::uint64_t number = row.queue_number;
  if (number > queue.last()) return;
  if (!queue.is_open(number)) return void(session.commands.erase(number));
  if (queue.at(number).state == SessionQueue::State::waiting) {
    if (context_.settings.planted != PlantedFault::keep_ended_queued) queue.drop(number);
    session.commands.erase(number);
  } else if (queue.at(number).state == SessionQueue::State::sent) {
    session.commands[number] = row.id;
  }
  parts_.queues.touch(lane, session);
}

void LaneCommands::follow(LaneState& lane, const CommandRow& row) {
  const Bytes name = name_in(row.device, row.id);
  holds_.note(lane, row);
  senders_.note(lane, row);
  delays_.watch(lane, row);
  Session* const session = session_of(lane, row);
  if (has_ended(state_of(row))) {
    guards_.release(row);
    context_.dues.cancel(DueKind::command, lane.lane(), name);
    context_.dues.advance(DueKind::ended_commands, lane.lane(), row.device,
                          erase_at(row, context_.settings.limits.command_retention));
    if (session != nullptr) withdraw(lane, *session, row);
    return;
  }
  context_.dues.set(DueKind::command, lane.lane(), name, due_at(row));
  if (session == nullptr) {
    queue(lane, row);
    if (state_of(row) == CommandState::queued && context_.ask(&CommandDelivery::offer, lane, row)) {
      context_.dues.set(DueKind::command, lane.lane(), name,
                        std::min(due_at(row), context_.store_now + retry_after));
    }
  } else if (state_of(row) <= CommandState::sent) {
    session->commands[row.queue_number] = row.id;
    parts_.queues.touch(lane, *session);
  } else if (session->queue.is_open(row.queue_number) &&
             (LaneGuards::find(lane, row) || !session->queue.sent_before(row.queue_number))) {
    // The device has it another way, or a repeat would pass no guard.
    withdraw(lane, *session, row);
  }
  offer_to_device(lane, row, CommandState::queued);
}

void LaneCommands::follow_open(LaneState& lane, BytesView device) {
  for (const CommandRow* row : lane.ledger().open_of(device)) follow(lane, *row);
}

// Reviewing one command can send the others of its device, so all are held first.
void LaneCommands::restart(LaneState& lane) {
  delays_.begin(lane.lane());
  lane.ledger().each_open([&](const CommandRow& row) { holds_.inherit(lane, row); });
  lane.ledger().each_open([&](const CommandRow& row) { review(lane, row); });
  lane.ledger().each_ended({}, [&](const CommandRow& row) { return follow(lane, row), true; });
}

void LaneCommands::reopen(LaneState& lane) {
  if (holds_.names_in(lane.lane()).empty() || !context_.decides(lane.lane())) return;
  resume_where(lane, [&](const CommandRow& row) {
    return holds_.names_in(lane.lane()).contains({row.device, row.id}) && !holds_.has(lane, row);
  });
}

void LaneCommands::resume_where(LaneState& lane,
                                const std::function<bool(const CommandRow&)>& is_due) {
  std::set<Bytes> devices;
  lane.ledger().each_open([&](const CommandRow& row) {
    if (is_due(row)) devices.insert(row.device);
  });
  for (const Bytes& device : devices) {
    for (const CommandRow* row : lane.ledger().open_of(device)) {
      if (is_due(*row)) resume(lane, *row);
    }
  }
}

// If the downtime is unknown, the wall clock can only shorten a lifetime: a command that comes too
// late does more harm than one that has to be sent again.
void LaneCommands::review(LaneState& lane, const CommandRow& row) {
  constexpr StoreMillis tolerance = 250;
  const bool goes_by_wall = holds_.may_be_overdue(row, context_.settings);
  if (goes_by_wall && row.expires_wall <= context_.wall)
    step(lane, row.device, row.id, CommandState::expired, true);
  follow(lane, row);
  if (is_ending(lane, row)) return;
  const StoreMillis by_wall = context_.store_now + (row.expires_wall - context_.wall);
  const bool is_shortened = goes_by_wall && by_wall + tolerance < row.expires_at;
  const bool leaves_queue = holds_.has(lane, row) && lane.find_session(row.session) != nullptr;
  if (!is_shortened && !leaves_queue) return;
  CommandRow changed = *latest(lane, row.device, row.id);
  if (is_shortened) changed.expires_at = by_wall;
  if (leaves_queue) return take_from_queue(lane, std::move(changed));
  UnitDraft unit{context_.units};
  put(lane, std::move(changed), unit, nullptr);
  unit.submit(true);
}

void LaneCommands::trust_clock() {
  holds_.trust_clock();
  context_.notify(&DeviceEvents::on_clock_trusted);
  context_.each_lane([this](LaneState& lane) {
    if (!context_.decides(lane.lane())) return;
    resume_where(lane, [this](const CommandRow& row) { return holds_.is_from_earlier_run(row); });
  });
}

void LaneCommands::resume(LaneState& lane, const CommandRow& row) {
  const bool was_held = holds_.names_in(lane.lane()).contains({row.device, row.id});
  review(lane, row);
  if (!was_held || holds_.has(lane, row)) return;
  if (state_of(row) == CommandState::sent) offer_to_device(lane, row, CommandState::sent);
  context_.notify(&DeviceEvents::on_command_released, lane, row.device);
}

std::size_t LaneCommands::decide_held(bool releases) {
  std::vector<const CommandRow*> held;
  for (const auto& [device, id] : holds_.names()) {
    const LaneId lane = cluster::lane_of(device);
    if (context_.decides(lane)) held.push_back(context_.led(lane).ledger().find(device, id));
  }
  std::ranges::stable_sort(held, {}, &CommandRow::created_at);
  if (releases) trust_clock();
  std::size_t decided = held.size();
  for (const CommandRow* row : held) {
    UnitDraft unit{context_.units};
    LaneState& lane = context_.led(cluster::lane_of(row->device));
    if (releases) {
      holds_.erase_mark(lane, *row, unit);
    } else if (!append_step(lane, row->device, row->id, CommandState::cancelled, {}, unit)) {
      --decided;
    }
    unit.submit(true);
  }
  return decided;
}

void LaneCommands::on_hold_erased(LaneState& lane, BytesView name) {
  if (const CommandRow* const row = find_by_name(lane, name)) resume(lane, *row);
}

void LaneCommands::set_paused(LaneState& lane, const CommandRow& row, bool is_paused) {
  if (is_ending(lane, row)) return;
  UnitDraft unit{context_.units};
  holds_.set_paused(lane, row, is_paused, unit);
  unit.submit(true);
}

void LaneCommands::on_pause_changed(LaneState& lane, BytesView name) {
  const CommandRow* const row = find_by_name(lane, name);
  if (row != nullptr && context_.decides(lane.lane())) release(lane, *row);
}

void LaneCommands::offer_to_device(LaneState& lane, const CommandRow& row, CommandState last) {
  if (state_of(row) > last) return;
  if (const LaneGateways::Attachment* const attachment = parts_.gateways.serving(row.device)) {
    if (state_of(*latest(lane, row.device, row.id)) <= last)
      parts_.copies.send(lane, row, attachment->presence.connection, {});
    return;
  }
  const Presence* const presence = parts_.clients.find(row.device);
  // An offer checks the guard, which must wait until the device can get the command.
  if (presence != nullptr && (presence->takes_commands || !LaneGuards::find(lane, row)))
    offer(lane, row, presence->connection);
}

// To a connected client whose session is clean: its front sends it where it is subscribed.
void LaneCommands::offer(LaneState& lane, const CommandRow& row, ConnectionId connection) {
  if (lane.find_session(row.session) != nullptr || context_.ask(&CommandDelivery::claims, row))
    return;
  // That its device has it may be on its way to the disk.
  const CommandRow* const now = latest(lane, row.device, row.id);
  if (now == nullptr || state_of(*now) > CommandState::sent) return;
  if (const auto send = send_of(pass_gate(lane, row, CommandPurpose::delivery)))
    context_.to_front(connection,
                      hop::CommandDeliver{connection, row.id, Carried{message_of(*send)}});
}

void LaneCommands::on(const hop::CommandOffer& wanted) {
  LaneState& lane = context_.led(cluster::lane_of(wanted.device));
  parts_.clients.note_command_subscription(wanted.device, wanted.connection);
  for (const CommandRow* row : lane.ledger().open_of(wanted.device)) {
    if (state_of(*row) <= CommandState::sent) offer(lane, *row, wanted.connection);
  }
}

bool LaneCommands::append_step(LaneState& lane, BytesView device, BytesView id, CommandState state,
                               BytesView result, UnitDraft& unit, bool counts_repeats) {
  const CommandRow* const now = latest(lane, device, id);
  if (now == nullptr) return false;
  const bool is_withdrawal = state == CommandState::cancelled || state == CommandState::superseded;
  if (is_withdrawal && context_.ask(&CommandDelivery::has_left, lane, *now)) return false;
  const bool has_new_result = !result.empty() && result != now->result;
  const bool is_at_work = state == CommandState::running ||
                          (state == CommandState::accepted &&
                           context_.ask(&CommandDelivery::progresses_while_accepted, *now));
  const bool is_progress = state_of(*now) == state && !has_ended(state) &&
                           (counts_repeats || (is_at_work && has_new_result));
  const bool is_result = has_ended(state) && device_may_report(state);
  if (context_.settings.planted == PlantedFault::ignore_late_reply && has_ended(state_of(*now)))
    return false;
  if (!is_progress && !may_follow(state_of(*now), state) &&
      !(is_result && was_stopped_by_guard(*now)))
    return false;
  CommandRow row = *now;
  // Who works on it has got it, whether or not its PUBACK has come.
  if (device_may_report(state) && state_of(row) < CommandState::delivered) {
    add_step(lane, row, CommandState::delivered, unit);
  }
  const bool has_reason = has_ended(state_of(*now)) && stored_reason(*now) != CommandReason::none;
  if (!result.empty() || was_stopped_by_guard(*now) || has_reason) row.result = Bytes{result};
  if (state == CommandState::expired && row.result.empty())
    row.result = reason_result(sentence(delays_.find_at_expiry(lane, row)));
  add_step(lane, row, state, unit);
  put(lane, std::move(row), unit, nullptr);
  return true;
}

void LaneCommands::step(LaneState& lane, BytesView device, BytesView id, CommandState state,
                        bool urgent) {
  UnitDraft unit{context_.units};
  append_step(lane, device, id, state, {}, unit);
  unit.submit(urgent);
}

void LaneCommands::due(LaneState& lane, BytesView name) {
  const CommandRow* const row = find_by_name(lane, name);
  if (row == nullptr) return;
  if (has_ended(state_of(*row)) || due_at(*row) > context_.store_now) return follow(lane, *row);
  step(lane, row->device, row->id, CommandState::expired, true);
}

void LaneCommands::report_undelivered(LaneState& lane, BytesView name) {
  const CommandRow* const stored = find_by_name(lane, name);
  const CommandReason delay =
      stored != nullptr ? delays_.on_due(lane, *stored) : CommandReason::none;
  if (delay == CommandReason::none) return;
  CommandRow row = *latest(lane, stored->device, stored->id);
  UnitDraft unit{context_.units};
  add_step(lane, row, state_of(row), unit, nullptr, delay);
  put_unannounced(lane, std::move(row), unit);
  unit.submit(true);
}

// It reads all ended commands of the device. With many of them it therefore waits longer, and
// erases several at once.
void LaneCommands::erase_ended(LaneState& lane, BytesView device) {
  constexpr std::size_t erased_max = 1'000, rows_per_pause = 100;
  constexpr StoreMillis pause = 10'000, pause_max = 3'600'000;
  if (context_.settings.planted == PlantedFault::keep_ended_commands) return;
  StoreMillis next = never_of<StoreMillis>();
  std::size_t kept = 0, erased = 0;
  UnitDraft unit{context_.units};
  lane.ledger().each_of(device, [&](const CommandRow& row) {
    if (!has_ended(state_of(row))) return true;
    const StoreMillis at = erase_at(row, context_.settings.limits.command_retention);
    // What is due stays so, in case its record is not committed.
    next = std::min(next, at > context_.store_now ? at : context_.store_now + retry_after);
    // The record of a late result may be in flight.
    if (at > context_.store_now || latest_[lane.lane()].contains(name_in(device, row.id)))
      return ++kept, true;
    erase(lane, row, unit);
    return ++erased < erased_max;
  });
  unit.submit(false);
  const StoreMillis rest =
      erased == erased_max ? 0 : std::min<StoreMillis>(kept / rows_per_pause * pause, pause_max);
  context_.dues.set(DueKind::ended_commands, lane.lane(), device,
                    std::max(next, context_.store_now + rest));
}

void LaneCommands::erase(LaneState& lane, const CommandRow& row, UnitDraft& unit) {
  unit.add(lane, CommandErased{row.device, row.id});
  reply_faults_[lane.lane()].erase(name_in(row.device, row.id));
  guards_.erase(lane, row, unit);
  results_.forget(lane, row, unit);
  senders_.erase(lane, row, unit);
  holds_.erase_mark(lane, row, unit);
  holds_.erase_pause(lane, row, unit);
  delays_.erase_choice(lane, row, unit);
}

// erase_at() counts from the expiry in store time, which means nothing else to an ended command.
void LaneCommands::keep(LaneState& lane, const CommandRow& row) {
  constexpr StoreMillis margin_min = 60'000, margin_max = 86'400'000;
  const StoreMillis retention = context_.settings.limits.command_retention;
  const StoreMillis margin = std::clamp(retention / 4, margin_min, margin_max);
  if (!has_ended(state_of(row)) || !context_.decides(lane.lane()) ||
      erase_at(row, retention) >= context_.store_now + retention + margin / 2 ||
      latest_[lane.lane()].contains(name_in(row.device, row.id)))
    return;
  CommandRow kept = row;
  kept.expires_at += context_.store_now + retention + margin - erase_at(row, retention);
  UnitDraft unit{context_.units};
  put_unannounced(lane, std::move(kept), unit);
  unit.submit(false);
}

void LaneCommands::erase_result(LaneState& lane, const CommandRow& row, UnitDraft& unit) {
  NARU_CHECK(!latest_[lane.lane()].contains(name_in(row.device, row.id)));
  results_.forget(lane, row, unit);
  CommandRow erased = row;
  erased.result = erased_result(row);
  put_unannounced(lane, std::move(erased), unit);
}

void LaneCommands::note_late_result(LaneState& lane, const CommandRow& row, CommandState state,
                                    BytesView result, UnitDraft& unit) {
  // The step `sent` follows the sending, so a withdrawal or a crash can leave the row without it.
  if (!was_withdrawn(row)) return;
  const CommandEnding before = ending_of(row);
  if (!has_ended(state) && state < before.reported_state.value_or(state)) return;
  if (!result.empty() && !check_room(lane, row.device, row.id, result).empty()) result = {};
  if (late_result(before.reported_at.value_or(0), state, result) == row.result) return;
  CommandRow changed = row;
  changed.result = late_result(context_.wall, state, result);
  if (context_.settings.planted != PlantedFault::hide_late_result)
    add_step(lane, changed, state_of(row), unit);
  put_unannounced(lane, std::move(changed), unit);
}

void LaneCommands::put_unannounced(LaneState& lane, CommandRow row, UnitDraft& unit) {
  LatestCommand& latest = latest_[lane.lane()][name_in(row.device, row.id)];
  latest.row = std::move(row);
  latest.in_flight.push_back(false);
  if (latest.row.group.empty()) {
    unit.add(lane, CommandPut{latest.row});
  } else {
    unit.add(lane, CommandPutIn{latest.row});
  }
}

bool LaneCommands::is_writing(BytesView device) const {
  return !entries_of_device(latest_.of(device), device).empty();
}

void LaneCommands::committed(LaneState& lane, const CommandRow& row) {
  // A late result can store a command again whose erasure was in flight.
  if (!forget_latest(row)) return has_ended(state_of(row)) ? follow(lane, row) : void();
  follow(lane, row);
  context_.notify(&DeviceEvents::on_command_settled, lane, row, false);
}

void LaneCommands::failed(LaneState& lane, const CommandRow& row) {
  if (!forget_latest(row)) return;
  const CommandRow* const stored = lane.ledger().find(row.device, row.id);
  if (stored == nullptr) {
    senders_.forget(row);
  } else if (stored->session != 0 && row.session == 0) {
    unheard_.defer(row.device);  // So that release_heard() repeats take_from_queue().
  }
  context_.notify(&DeviceEvents::on_command_settled, lane, row, true);
  failed_.push_back({lane.lane(), row.device, row.id, state_of(row)});
}

void LaneCommands::retry() {
  for (const FailedCommand& each : std::exchange(failed_, {})) retry_one(each);
  follow_senders();
  release_heard();
}

// What the broker itself knew of a command found no room. Who asked for the rest was told so.
void LaneCommands::retry_one(const FailedCommand& failed) {
  LaneState& lane = context_.led(failed.lane);
  const CommandRow* const row = lane.ledger().find(failed.device, failed.id);
  if (row == nullptr) return;
  const bool ours =
      failed.state <= CommandState::delivered || failed.state == CommandState::expired;
  if (ours && may_follow(state_of(*row), failed.state)) {
    return step(lane, failed.device, failed.id, failed.state, true);
  }
  follow(lane, *row);
}

void LaneCommands::on(const hop::CommandAcked& acked) {
  step(context_.led(cluster::lane_of(acked.device)), acked.device, acked.id,
       acked.sent ? CommandState::sent : CommandState::delivered, !acked.sent);
}

PendingUnit* LaneCommands::pending_step(BytesView device) {
  if (!is_writing(device)) return nullptr;
  return context_.units.newest_with([&](const Record& record) {
    const CommandRow* const row = command_of(record);
    return row != nullptr && row->device == device;
  });
}

void LaneCommands::finish_report(BytesView device, const ReplyTo& reply, UnitDraft& unit) {
  unit.reply(reply);
  if (unit.empty()) return unit.join(pending_step(device));
  unit.submit(true);
}

void LaneCommands::on(hop::CommandReply& reply) {
  context_.notify(&DeviceEvents::flush);  // The result must not be visible before the state.
  LaneState& lane = context_.led(cluster::lane_of(reply.device));
  if (!check_room(lane, reply.device, reply.id, reply.result).empty()) {
    ++context_.counters.refused_results;
    return context_.units.refuse(reply.reply);
  }
  UnitDraft unit{context_.units};
  reply_faults_[lane.lane()].erase(name_in(reply.device, reply.id));
  append_step(lane, reply.device, reply.id, reply.state, reply.result, unit);
  if (const CommandRow* const row = latest(lane, reply.device, reply.id))
    note_late_result(lane, *row, reply.state, reply.result, unit);
  finish_report(reply.device, reply.reply, unit);
}

void LaneCommands::on(const hop::UnreadableReply& reply) {
  const LaneId lane = cluster::lane_of(reply.device);
  if (context_.led(lane).ledger().find(reply.device, reply.id) != nullptr)
    reply_faults_[lane][name_in(reply.device, reply.id)] = reply.reason;
}

BytesView LaneCommands::reply_fault(const CommandRow& row) const {
  const auto& faults = reply_faults_.of(row.device);
  const auto found = faults.find(name_in(row.device, row.id));
  return found == faults.end() ? BytesView{} : found->second;
}

bool LaneCommands::cancel(BytesView device, BytesView id, std::uint64_t request) {
  LaneState& lane = context_.led(cluster::lane_of(device));
  UnitDraft unit{context_.units};
  if (!append_step(lane, device, id, CommandState::cancelled, {}, unit)) return false;
  unit.request(request);
  unit.submit(true);
  return true;
}

}  // namespace naru::broker
