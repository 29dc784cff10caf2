// broker/fleet/mapping/lane_mappings.cpp
#include "broker/fleet/mapping/lane_mappings.hpp"

#include <algorithm>
#include <utility>

#include "broker/fleet/mapping/mapped_row.hpp"
#include "broker/session/context/command_topic.hpp"
#include "broker/session/context/topic_class.hpp"
#include "broker/session/hop/state_request.hpp"
#include "broker/session/leader/lane_parts.hpp"
#include "storage/base/invariant.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {
namespace {

// A message that a stalled link has kept for longer is not written, because its guard is outdated.
constexpr StoreMillis mapped_transit_max = 5'000;
constexpr StoreMillis lost_result_scan_interval = 5'000;

Bytes not_connected(BytesView client_id) {
  return "The client '" + Bytes{client_id} + "' is not connected.";
}

}  // namespace

LaneMappings::LaneMappings(LaneContext& context, LaneParts& parts, LanePresence& presence)
    : context_(context),
      clients_(parts.clients),
      rows_(parts.rows),
      commands_(parts.commands),
      presence_(context, parts, presence) {}

const Bytes* LaneMappings::find_mark(const CommandRow& command) const {
  const LaneState& lane = context_.led(cluster::lane_of(command.device));
  if (rows_.count(lane, DeviceRowKind::mapped) == 0) return nullptr;
  return rows_.latest(lane, {DeviceRowKind::mapped, name_in(command.device, command.id)});
}

const Mapping* LaneMappings::mapping_of(const CommandRow& command) const {
  const MappingSet* const mappings = context_.settings.fleet.mappings.get();
  const Mapping* const mapping = mappings != nullptr ? mappings->find(command) : nullptr;
  if (mapping == nullptr) return nullptr;
  if (const Bytes* const mark = find_mark(command))
    return *mark == storage::encode_row(MappedRow{mapping->text().name}) ? mapping : nullptr;
  // A command that is older than the mapping stays on the way that it has taken.
  const bool is_waiting = command.steps.empty() || state_of(command) == CommandState::queued;
  return is_waiting && command.session == 0 ? mapping : nullptr;
}

Result<Mapping::Outline> LaneMappings::outline_of(const CommandRow& command) const {
  const Mapping* const mapping = mapping_of(command);
  if (mapping == nullptr) return Error{Errc::invalid, "its mapping was deleted"};
  const auto fail = [mapping](const Bytes& why) {
    return Error{Errc::invalid, "mapping " + mapping->text().name + ": " + why};
  };
  if (!mapping->keeps_name() &&
      commands_.has_name_limit(context_.led(cluster::lane_of(command.device)), command)) {
    return fail(
        "the sender is limited to command names, and the device would not get the name; give the "
        "mapping one command, or use command.name in it");
  }
  Result<Mapping::Outline> outline = mapping->outline(command);
  if (!outline) return fail(outline.error().text);
  if (is_plain_topic(context_.settings, outline->topic)) return outline;
  return fail("the topic would be a reserved one");
}

// ---- finding the recipient ---------------------------------------------------------------------

// A device that connects itself is not polled while it is offline.
bool LaneMappings::offer(LaneState& /*lane*/, const CommandRow& command) {
  const Mapping* const mapping = mapping_of(command);
  if (mapping == nullptr) return false;
  due_.insert(command.device);
  return !mapping->text().via.empty() || clients_.find(command.device) != nullptr;
}

void LaneMappings::note_client(const Bytes& client_id) {
  if (context_.settings.fleet.mappings &&
      context_.led(cluster::lane_of(client_id)).ledger().usage_of(client_id).open != 0)
    connected_.insert(client_id);
}

void LaneMappings::on_tick() {
  forget_lost_results();
  if (offered_with_ == context_.settings.fleet.mappings) return;
  offered_with_ = context_.settings.fleet.mappings;
  presence_.on_mappings_changed();
  context_.each_lane([this](const LaneState& lane) {
    lane.ledger().each_open([this](const CommandRow& command) {
      if (state_of(command) == CommandState::queued && claims(command))
        connected_.insert(command.device);
    });
  });
}

void LaneMappings::flush() {
  const auto each_led = [this](std::set<Bytes>& devices, const auto& visit) {
    if (devices.empty()) return;
    for (const Bytes& device : std::exchange(devices, {})) {
      const LaneId lane = cluster::lane_of(device);
      if (context_.decides(lane)) visit(context_.led(lane), device);
    }
  };
  each_led(connected_,
           [this](LaneState& lane, const Bytes& device) { commands_.follow_open(lane, device); });
  each_led(due_, [this](LaneState& lane, const Bytes& device) { ask_for_recipient(lane, device); });
  presence_.flush();
}

const CommandRow* LaneMappings::find_sent(LaneState& lane, BytesView device) const {
  const CommandRow* sent = nullptr;
  for (const CommandRow* stored : lane.ledger().open_of(device)) {
    const CommandRow* const command = commands_.latest(lane, device, stored->id);
    if (has_left(lane, *command)) sent = command;
  }
  return sent;
}

LaneMappings::Turn LaneMappings::find_turn(LaneState& lane, BytesView device) {
  Turn turn;
  for (const CommandRow* stored : lane.ledger().open_of(device)) {
    const CommandRow& command = *commands_.latest(lane, device, stored->id);
    if (state_of(command) != CommandState::queued || !claims(command)) continue;
    if (const auto outline = outline_of(command); !outline) {
      commands_.stop(lane, *stored, CommandState::rejected, outline.error().text);
    } else if (is_ready(commands_.pass_gate(lane, *stored, CommandPurpose::preview))) {
      turn.next = stored;
      break;
    }
  }
  turn.sent = find_sent(lane, device);
  if (turn.sent == nullptr) return turn;
  const WallMillis sent_at = turn.sent->steps.back().at;
  const Mapping* const mapping = mapping_of(*turn.sent);
  const bool awaits_result = mapping != nullptr && mapping->result_topic() &&
                             context_.wall < sent_at + result_wait &&
                             sent_at < context_.wall + result_wait;  // Or the clock was set back.
  const bool is_written =
      state_of(*lane.ledger().find(device, turn.sent->id)) == CommandState::sent;
  if (awaits_result || !is_written) turn.next = nullptr;
  return turn;
}

void LaneMappings::ask_for_recipient(LaneState& lane, const Bytes& device) {
  const CommandRow* const next = find_turn(lane, device).next;
  if (next == nullptr) return;
  const Mapping::Outline outline = outline_of(*next).value();
  const hop::RecipientQuery query{device, next->id, outline.topic, mapping_of(*next)->text().via,
                                  static_cast<std::uint32_t>(outline.payload_bytes)};
  const LaneId home = cluster::lane_of(query.client_id());
  if (context_.settings.leader_of(home) != nowhere) context_.to_leader_of(home, query);
}

void LaneMappings::on(const hop::RecipientQuery& query) {
  const Presence* const presence = clients_.find(query.client_id());
  if (presence == nullptr) {
    return context_.to_leader_of(
        cluster::lane_of(query.device),
        hop::RecipientAnswer{query.device, query.id, 0, not_connected(query.client_id())});
  }
  const Client* const client =
      context_.led(cluster::lane_of(query.client_id())).find_client(query.client_id());
  const bool has_filter = client != nullptr && client->session &&
                          any_takes_mapped(client->session->filters, query.topic);
  context_.to_front(presence->connection,
                    hop::RecipientCheck{presence->connection, query, has_filter});
}

// ---- sending -----------------------------------------------------------------------------------

void LaneMappings::on(const hop::RecipientAnswer& answer) {
  const LaneId id = cluster::lane_of(answer.device);
  if (!context_.decides(id)) return;
  LaneState& lane = context_.led(id);
  const Turn turn = find_turn(lane, answer.device);
  if (turn.next == nullptr || turn.next->id != answer.id) return;
  devices_[id][answer.device].obstacle = answer.obstacle;
  if (!answer.obstacle.empty()) return;
  const Bytes unanswered = turn.sent != nullptr ? turn.sent->id : Bytes{};
  const Bytes mapping = mapping_of(*turn.next)->text().name;
  if (!send_of(commands_.pass_gate(lane, *turn.next, CommandPurpose::delivery))) return;
  if (const CommandRow* const earlier = lane.ledger().find(answer.device, unanswered)) {
    commands_.stop(lane, *earlier, CommandState::expired,
                   "it was sent, and no result came before the next command");
  }
  NARU_INVARIANT(state_of(*commands_.latest(lane, answer.device, answer.id)) ==
                 CommandState::queued);
  devices_[id][answer.device] = {{}, answer.id, mapping, answer.connection};
  commands_.step(lane, answer.device, answer.id, CommandState::sent, true);
}

void LaneMappings::on_command_written(LaneState& lane, const CommandRow& command, UnitDraft& unit) {
  const auto mark = [&](Bytes row) {
    rows_.put(lane, {DeviceRowKind::mapped, name_in(command.device, command.id)}, std::move(row),
              unit);
  };
  if (has_ended(state_of(command)) && find_mark(command) != nullptr) return mark({});
  if (state_of(command) != CommandState::sent) return;
  const TextMap<Device>& devices = devices_[lane.lane()];
  const auto found = devices.find(command.device);
  if (found != devices.end() && found->second.sending == command.id)
    mark(storage::encode_row(MappedRow{found->second.mapping}));
}

// A step that has failed is tried again, so `sending` stays until the command has gone further.
void LaneMappings::on_command_settled(LaneState& lane, const CommandRow& command, bool has_failed) {
  if (has_failed || state_of(command) == CommandState::queued) return;
  TextMap<Device>& devices = devices_[lane.lane()];
  if (const auto found = devices.find(command.device); found != devices.end()) {
    const Device device = found->second;
    if (device.sending.empty() || device.sending == command.id) devices.erase(found);
    if (device.sending == command.id && state_of(command) == CommandState::sent)
      write(lane, command, device.connection);
  }
  const MappingSet* const mappings = context_.settings.fleet.mappings.get();
  if (mappings != nullptr && mappings->find(command) != nullptr) due_.insert(command.device);
}

// The commit may have taken long, so the command passes the gate once more.
void LaneMappings::write(LaneState& lane, const CommandRow& command, ConnectionId connection) {
  const CommandVerdict decided = commands_.decide(lane, command, CommandPurpose::repeat);
  const std::optional<verdict::Send> send = send_of(decided);
  const Result<Mapping::Outline> outline = outline_of(command);
  if (!send || !outline) {
    if (context_.decides(lane.lane()) && !std::holds_alternative<verdict::End>(decided))
      commands_.stop(lane, command, CommandState::rejected,
                     "it was not sent: its guard, sender or mapping changed at the last moment");
    return;
  }
  const CommandRow* const committed = lane.ledger().find(command.device, command.id);
  // Without the committed step and its mark, the next leader would send the command again.
  NARU_INVARIANT(committed != nullptr && state_of(*committed) >= CommandState::sent &&
                 find_mark(command) != nullptr);
  const Bytes payload = mapping_of(command)->payload_of(*send).value();
  storage::MessageView view;
  view.stamp.received_at = context_.wall;
  view.expires_at = std::min(command.expires_at, context_.store_now + mapped_transit_max);
  view.topic = outline->topic;
  view.payload = payload;
  context_.to_front(connection, hop::MappedCommand{connection, storage::Message::make(view)});
  if (!mapping_of(command)->result_topic()) return;
  Unanswered& unanswered = unanswered_[lane.lane()][command.device];
  if (unanswered.connection != connection) unanswered = {connection, {}};
  unanswered.commands.push_back({command.id, context_.store_now + late_result_wait});
}

bool LaneMappings::has_left(const LaneState& /*lane*/, const CommandRow& command) const {
  return !command.steps.empty() && state_of(command) == CommandState::sent &&
         find_mark(command) != nullptr;
}

CommandDelay LaneMappings::explain_delay(const CommandRow& command) const {
  using enum CommandReason;
  if (state_of(command) > CommandState::sent) return {};
  const Mapping* const mapping = mapping_of(command);
  if (mapping == nullptr) {
    if (find_mark(command) == nullptr) return {};
    return {no_reply, "A mapping has sent it, and was then removed."};
  }
  const MappingText& text = mapping->text();
  const Bytes subject = "The mapping '" + text.name + "' ";
  if (state_of(command) == CommandState::sent) {
    return {no_reply,
            subject + (text.result.empty()
                           ? "has sent it, and defines no result."
                           : "has sent it. No message of the device has met its conditions yet.")};
  }
  const bool is_offline = text.via.empty() && clients_.find(command.device) == nullptr;
  const CommandReason reason = is_offline ? offline : waiting_for_mapping;
  LaneState& lane = context_.led(cluster::lane_of(command.device));
  const auto& devices = devices_[lane.lane()];
  const auto found = devices.find(command.device);
  if (found != devices.end() && !found->second.obstacle.empty())
    return {reason, subject + "is to send it. " + found->second.obstacle};
  const bool follows_other = find_sent(lane, command.device) != nullptr;
  return {reason, subject + (follows_other ? "waits for the result of an earlier command."
                                           : "is to send it.")};
}

// ---- results -----------------------------------------------------------------------------------

void LaneMappings::forget_lost_results() {
  if (context_.store_now < forget_at_) return;
  forget_at_ = context_.store_now + lost_result_scan_interval;
  const auto is_lost = [this](const auto& each) { return each.until <= context_.store_now; };
  unanswered_.each([&](TextMap<Unanswered>& devices) {
    for (auto& device : devices) std::erase_if(device.second.commands, is_lost);
    erase_if(devices, [](const auto& device) { return device.second.commands.empty(); });
  });
}

bool LaneMappings::take_late_result(const hop::StreamAppend& append, const CommandRow* sent) {
  const MappingSet* const mappings = context_.settings.fleet.mappings.get();
  TextMap<Unanswered>& devices = unanswered_[append.lane];
  const auto found = devices.find(append.key);
  if (mappings == nullptr || found == devices.end()) return false;
  const auto fits = [&](const Unanswered::Command& each) {
    const CommandRow* const command = context_.led(append.lane).ledger().find(append.key, each.id);
    const Mapping* const mapping = command != nullptr ? mappings->find(*command) : nullptr;
    return mapping != nullptr && mapping->judge(*command, append.message.message->view());
  };
  std::vector<Unanswered::Command>& commands = found->second.commands;
  const auto answered = std::ranges::find_if(commands, fits);
  if (answered == commands.end()) return false;
  const bool is_late = sent == nullptr || answered->id != sent->id;
  if (is_late && append.repeat != Repeat::none) return true;  // It may have been counted before.
  // If the oldest result was lost, this one belongs to a later command. That command therefore
  // waits no longer than the oldest would have, or one loss would shift all results for ever.
  for (auto later = answered + 1; later != commands.end(); ++later) {
    if (fits(*later)) later->until = std::min(later->until, answered->until);
  }
  commands.erase(commands.begin(), answered + 1);
  return is_late;
}

bool LaneMappings::serve(const hop::StreamAppend& append) {
  const storage::MessageView& message = append.message.message->view();
  if (message.topic.starts_with('$')) return false;
  LaneState& lane = context_.led(append.lane);
  UnitDraft unit{context_.units};
  presence_.on_message(lane, append.key, message, unit);
  const CommandRow* const sent = find_sent(lane, append.key);
  // A result answers only a command that was written before it. A repeat must prove that by its
  // time, and a publish that its client has resent cannot.
  const Mapping* const mapping = sent != nullptr ? mapping_of(*sent) : nullptr;
  const bool is_resent = append.note == resent_report_note;
  const bool can_be_result =
      mapping != nullptr && !is_resent &&
      state_of(*lane.ledger().find(append.key, sent->id)) == CommandState::sent &&
      (append.repeat == Repeat::none || message.stamp.received_at >= sent->steps.back().at);
  const bool is_late = !is_resent && take_late_result(append, can_be_result ? sent : nullptr);
  const auto outcome = can_be_result && !is_late ? mapping->judge(*sent, message) : std::nullopt;
  if (outcome) {
    const Bytes id = sent->id;
    const bool fits = commands_.check_room(lane, append.key, id, outcome->result).empty();
    commands_.append_step(lane, append.key, id, outcome->state,
                          fits ? BytesView{outcome->result} : BytesView{}, unit);
  }
  commands_.finish_report(append.key, append.reply, unit);
  return true;
}

}  // namespace naru::broker
