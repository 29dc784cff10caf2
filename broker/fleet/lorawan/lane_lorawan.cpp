// broker/fleet/lorawan/lane_lorawan.cpp
#include "broker/fleet/lorawan/lane_lorawan.hpp"

#include <algorithm>

#include "broker/fleet/lane/lane_device_states.hpp"
#include "broker/fleet/lane/lane_presence.hpp"
#include "broker/fleet/lane/state_merge.hpp"
#include "broker/fleet/lorawan/downlink.hpp"
#include "broker/session/leader/device_rows.hpp"
#include "broker/session/leader/lane_commands.hpp"
#include "broker/session/leader/lane_outboxes.hpp"
#include "broker/session/publish/publisher.hpp"
#include "storage/base/invariant.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {
namespace {

DeviceRowName lorawan_row_name(BytesView device) { return {DeviceRowKind::lorawan, device}; }

LorawanRow decode_lorawan_row(const Bytes* stored) {
  LorawanRow row;
  return stored != nullptr && storage::decode_row(*stored, row) ? row : LorawanRow{};
}

// Returns false for a device without a codec.
bool has_decoded_values(const DeviceState& state) {
  return std::ranges::any_of(state.reported.leaves(), [](const StateLeaf& leaf) {
    return BytesView{leaf.path}.substr(0, leaf.path.find('\0')) != "lorawan";
  });
}

bool has_downlink(const LorawanRow& row, const CommandRow& command) {
  return std::ranges::count(row.downlinks, LorawanRow::Downlink{command.id, command.created_at}) !=
         0;
}

}  // namespace

LorawanRow LaneLorawan::load(const LaneState& lane, BytesView device) const {
  return decode_lorawan_row(rows_.latest(lane, lorawan_row_name(device)));
}

void LaneLorawan::prune(LaneState& lane, BytesView device, LorawanRow& row) {
  const bool is_full = row.downlinks.size() >= LorawanRow::downlinks_max;
  std::erase_if(row.downlinks, [&](const LorawanRow::Downlink& each) {
    const CommandRow* const command = commands_.latest(lane, device, each.command);
    if (command == nullptr || command->created_at != each.created_at) return true;
    // An acknowledgement that was delayed can still change an expired command.
    return has_ended(state_of(*command)) &&
           (is_full || state_of(*command) != CommandState::expired);
  });
}

// The kind of outbox that keeps a client's order when a publish has to be retried.
void LaneLorawan::publish(LaneState& lane, BytesView device, storage::MessageView view,
                          UnitDraft& unit) {
  view.origin = publisher_.next_origin();
  view.stamp = {0, 0, view.stamp.received_at};
  view.sender = device;
  outboxes_.owe(lane, {storage::OutboxKind::inbound, Bytes{device}, 0, 0, true, 0},
                storage::Message::make(view), unit);
}

// ---- events ------------------------------------------------------------------------------------

bool LaneLorawan::serve(const hop::StreamAppend& append) {
  const auto topic = parse_chirpstack_topic(append.message.message->view().topic);
  if (topic) on_event(append, *topic);
  return topic.has_value();
}

void LaneLorawan::on_event(const hop::StreamAppend& append, const ChirpstackTopic& topic) {
  // Outboxes would pile up for the rules while streams take nothing.
  if (!context_.room.sessions || !context_.room.streams)
    return states_.refuse_for_full_disk(append);
  LaneState& lane = context_.led(append.lane);
  const storage::MessageView& view = append.message.message->view();
  ChirpstackEvent event = parse_chirpstack_event(topic, view.payload, view.stamp.received_at);
  LorawanRow row = load(lane, topic.device);
  UnitDraft unit{context_.units};
  unit.reply(append.reply);
  if (std::ranges::count(row.events, event.key) != 0) {
    ++context_.counters.repeated;
    unit.follow_earlier(lane);  // The first one may not be committed yet.
    return unit.submit(true);
  }
  // These submit units of their own, so they come before this one has a record.
  if (event.report) follow_report(lane, topic.device, row, *event.report);
  const bool is_new = row.application.empty();
  if (event.is_from_device && presence_.on_uplink(lane, topic.device, event.at)) {
    row.application = topic.application;
  }
  if (!row.application.empty()) {
    row.add_event(event.key, context_.wall);
    prune(lane, topic.device, row);
    rows_.put(lane, lorawan_row_name(topic.device), storage::encode_row(row), unit);
    merge_state(append, event, unit);
  }
  publish(lane, topic.device, view, unit);
  unit.submit(true);
  if (is_new && !row.application.empty()) commands_.follow_open(lane, topic.device);
}

void LaneLorawan::follow_report(LaneState& lane, BytesView device, const LorawanRow& row,
                                const DownlinkReport& report) {
  for (const LorawanRow::Downlink& each : row.downlinks) {
    const CommandRow* const command = commands_.latest(lane, device, each.command);
    if (command == nullptr || downlink_id(*command) != report.downlink) continue;
    if (!report.reason.empty()) return commands_.stop(lane, *command, report.state, report.reason);
    const bool is_last = report.state == CommandState::sent && !is_confirmed(*command);
    commands_.step(lane, device, each.command, report.state, false);
    if (is_last) {
      commands_.stop(lane, *commands_.latest(lane, device, each.command), CommandState::succeeded,
                     "transmitted without asking for an acknowledgement");
    }
    return;
  }
}

// The decoded values are left out if the state has no room for them.
void LaneLorawan::merge_state(const hop::StreamAppend& append, ChirpstackEvent& event,
                              UnitDraft& unit) {
  constexpr auto order = StateSection::Order::wins_ties;
  if (event.link.reported.empty()) return;
  const BytesView device = append.key;
  event.decoded.evidence = event.link.evidence = event.evidence.within(evidence_of_request(append));
  states_.fitness().note_clock(device, event.evidence);
  if (event.is_undecoded && has_decoded_values(states_.open(device).state))
    states_.note_unmerged(append, event.at, unit);
  for (const bool with_decoded : {true, false}) {
    if (!with_decoded) states_.note_unmerged(append, event.at, unit);
    LaneDeviceStates::Draft draft = states_.open(device);
    const bool has_new_values =
        with_decoded &&
        states_.runs().merge(draft.lane, device, draft.state, event.decoded, event.at, order);
    if (!draft.state.merge(event.link, event.at, order) && !has_new_values) return;
    if (states_.check(draft, std::nullopt).status == 200) {
      states_.observe(draft, {{event.at}});
      return states_.write_and_announce(draft, unit);
    }
  }
}

// ---- commands ----------------------------------------------------------------------------------

bool LaneLorawan::has_left(const LaneState& lane, const CommandRow& command) const {
  return has_downlink(load(lane, command.device), command);
}

// Such a device has no connection, so it is never offline.
CommandDelay LaneLorawan::explain_delay(const CommandRow& command) const {
  const LaneState& lane = context_.led(cluster::lane_of(command.device));
  if (state_of(command) > CommandState::sent || load(lane, command.device).application.empty())
    return {};
  return {state_of(command) == CommandState::queued ? CommandReason::not_transmitted
                                                    : CommandReason::no_reply};
}

bool LaneLorawan::offer(LaneState& lane, const CommandRow& command) {
  const BytesView device = command.device;
  LorawanRow row = load(lane, device);
  if (row.application.empty()) {
    if (rows_.latest(lane, lorawan_row_name(device)) != nullptr && context_.decides(lane.lane())) {
      commands_.stop(lane, command, CommandState::failed,
                     "the stored downlinks of this device cannot be decoded, so the command "
                     "may have been sent; its next uplink repairs them");
    }
    return false;
  }
  if (has_downlink(row, command)) {
    const Bytes* const committed = lane.devices().find(lorawan_row_name(device));
    return !has_downlink(decode_lorawan_row(committed), command);
  }
  prune(lane, device, row);
  const auto has_room = [&row] { return row.downlinks.size() < LorawanRow::downlinks_max; };
  if (!has_room() || !context_.decides(lane.lane()) ||
      !publisher_.has_subscriber(downlink_topic(row.application, device))) {
    return true;
  }
  for (const CommandRow* each : lane.ledger().open_of(device)) {
    const CommandRow& now = *commands_.latest(lane, device, each->id);
    // ChirpStack discards a downlink by the wall clock.
    const bool is_due = state_of(now) == CommandState::queued && now.expires_wall > context_.wall;
    if (is_due && has_room() && !has_downlink(row, now)) send_downlink(lane, *each, row);
  }
  return true;
}

void LaneLorawan::send_downlink(LaneState& lane, const CommandRow& command, LorawanRow& row) {
  if (const Result<void> checked = check_downlink(command); !checked)
    return commands_.stop(lane, command, CommandState::rejected, checked.error().text);
  const auto send = send_of(commands_.pass_gate(lane, command, CommandPurpose::delivery));
  if (!send) return;
  const Bytes payload = downlink_json(*send);
  const Bytes topic = downlink_topic(row.application, command.device);
  storage::MessageView view;
  view.stamp.received_at = context_.wall;
  view.expires_at = command.expires_at;
  view.qos = 1;
  view.topic = topic;
  view.payload = payload;
  NARU_INVARIANT(!has_left(lane, command));  // A device cannot recognize a repeated downlink.
  NARU_INVARIANT(row.downlinks.size() < LorawanRow::downlinks_max && !row.application.empty());
  row.downlinks.push_back({command.id, command.created_at});
  UnitDraft unit{context_.units};
  rows_.put(lane, lorawan_row_name(command.device), storage::encode_row(row), unit);
  publish(lane, command.device, view, unit);
  unit.submit(true);
}

}  // namespace naru::broker
