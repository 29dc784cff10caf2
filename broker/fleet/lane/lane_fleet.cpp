// broker/fleet/lane/lane_fleet.cpp
#include "broker/fleet/lane/lane_fleet.hpp"

#include <utility>
#include "broker/fleet/device/state_condition.hpp"
#include "broker/session/hop/report_gap.hpp"
#include "broker/session/leader/lane_commands.hpp"
#include "broker/session/topics/device_topics.hpp"

namespace naru::broker {

namespace {

enum class DeviceRequest : std::uint8_t { get, update, delta, replay, of_protocol };

DeviceRequest request_in(const hop::StreamAppend& append) {
  if (append.message.message->view().topic == InstructionReplays::request_topic)
    return DeviceRequest::replay;
  const auto topic = parse_state_topic(append.message.message->view().topic);
  if (!topic) return DeviceRequest::of_protocol;
  if (topic->operation == "get") return DeviceRequest::get;
  return topic->operation == "delta" ? DeviceRequest::delta : DeviceRequest::update;
}

// See session/front/report_gaps.hpp.
void apply_gap(LaneContext& context, LaneDeviceStates& states, const ReportGap& gap) {
  LaneDeviceStates::Draft draft = states.open(gap.device);
  if (draft.state.version == 0) return;
  draft.state.reported.note_unmerged(gap.until, true);
  states.runs().note_missed(draft.device, gap.until);
  UnitDraft unit{context.units};
  states.write_fitness(draft, unit);
  unit.submit(false);
}

}  // namespace

LaneFleet::LaneFleet(LaneContext& context, DeviceRows& rows, const LaneClients& clients,
                     LaneStreams& streams, LaneOutboxes& outboxes, LaneCommands& commands,
                     Publisher& publisher)
    : context_(context),
      commands_(commands),
      replies_(context, rows, outboxes, publisher),
      traffic_(context, rows, clients),
      presence_(context, rows, clients, streams, outboxes, publisher, enabled_, traffic_),
      index_(context, clients, presence_),
      alerts_(context, rows, streams, outboxes, publisher),
      states_(context, rows, clients, replies_, enabled_, alerts_),
      telemetry_(context, streams, states_),
      guards_(context, rows, states_, telemetry_, presence_),
      replays_(context, states_, replies_, enabled_),
      erased_(context, rows) {}

void LaneFleet::connect(DeviceProtocols all, DeviceProtocols enabled) {
  all_ = std::move(all);
  enabled_ = std::move(enabled);
  context_.device_events = {this};
  context_.deliveries = {this};
  for (DeviceProtocol* const protocol : enabled_) {
    context_.device_events.push_back(protocol);
    context_.deliveries.push_back(protocol);
  }
}

void LaneFleet::on(hop::StreamAppend& append) {
  if (!append.note_text.empty()) {  // The note names its rule.
    if (UnitDraft unit{context_.units}; on_report(append, unit)) states_.acknowledge(append, unit);
    return;
  }
  if (context_.units.is_behind_failed(append.reply)) return context_.units.refuse(append.reply);
  flush();
  if (const auto gap = ReportGap::decode(append)) return apply_gap(context_, states_, *gap);
  switch (request_in(append)) {
    case DeviceRequest::get: return states_.on_get(append);
    case DeviceRequest::update: return states_.on_update(append);
    case DeviceRequest::delta: return context_.notify(&DeviceEvents::on_resumed, append.key);
    case DeviceRequest::replay: return replays_.on(append);
    case DeviceRequest::of_protocol: break;
  }
  for (DeviceProtocol* const protocol : all_) {
    if (protocol->serve(append)) return;
  }
  context_.units.refuse(append.reply);
}

bool LaneFleet::on_report(hop::StreamAppend& report, UnitDraft& unit) {
  const bool is_behind_failed = context_.units.is_behind_failed(report.reply);
  if (!states_.has_room(report.key)) {
    states_.refuse_for_full_disk(report);
    return false;
  }
  if (is_behind_failed) {
    // A guard must not rely on the values that the report would have replaced.
    flush();
    UnitDraft marks{context_.units};
    states_.note_unmerged(report, 0, marks);
    marks.submit(false);
    context_.units.refuse(report.reply);
    return false;
  }
  if (context_.settings.may_defer_writes && report.reply.number == 0)
    alerts_.on_deferrable_report(context_.led(report.lane), report.key);
  presence_.on_report(report);
  const ReportHead head = head_of_report(report);
  for (DeviceProtocol* const protocol : enabled_) protocol->on_report(report, head);
  if (telemetry_.try_log(report, head, unit)) return true;
  telemetry_.on_unusual(report, head);
  return false;
}

void LaneFleet::add_guard_times(BytesView device, const CommandGuard& guard,
                                MeasurementTimes& times) {
  const LaneDeviceStates::Draft* const unwritten = telemetry_.unwritten(device);
  const LaneDeviceStates::Draft draft = unwritten != nullptr ? *unwritten : states_.open(device);
  add_condition_times(guard.condition, draft.state.reported.leaves(), times);
}

void LaneFleet::on_tick() {
  flush();
  presence_.tick();
  traffic_.tick();
  alerts_.tick();
  replays_.tick();
  states_.runs().sweep();
}

void LaneFleet::on_connected(const Presence& presence) {
  presence_.on_connected(presence);
  const LaneId lane = cluster::lane_of(presence.client_id);
  index_.note_change(lane, presence.client_id, DeviceIndex::Group::connected);
}

void LaneFleet::on_disconnected(const hop::Detach& detach) {
  flush();
  presence_.on_disconnected(detach);
  index_.note_change(cluster::lane_of(detach.client_id), detach.client_id);
  commands_.delays().on_disconnected(detach.client_id);
}

void LaneFleet::on_resumed(BytesView device) {
  std::vector<DeviceReplies::Reply> deltas;
  states_.add_delta(context_.led(cluster::lane_of(device)), device, deltas);
  for (DeviceReplies::Reply& delta : deltas) replies_.add(device, std::move(delta));
}

void LaneFleet::on_row_settled(LaneState& lane, DeviceRowName name, bool has_failed) {
  alerts_.on_row_settled(lane, name, has_failed);
  index_.note_row(lane.lane(), name);
  if (name.kind == DeviceRowKind::tags && !has_failed && context_.decides(lane.lane()))
    commands_.on_state(lane, name.id);
  // A replicated lane's write fails when its leader changes, and is then sent to the next one.
  const bool has_values =
      name.kind == DeviceRowKind::state || name.kind == DeviceRowKind::unfit_values;
  if (has_values && has_failed && !context_.units.is_replicated()) guards_.on_failed_write();
  if (name.kind != DeviceRowKind::state && name.kind != DeviceRowKind::shadow) return;
  replies_.settle(lane.lane(), name.owner(), has_failed);
  if (has_failed || !context_.decides(lane.lane())) return;
  guards_.on_state(name.device());
  commands_.on_state(lane, name.device());
}

}  // namespace naru::broker
