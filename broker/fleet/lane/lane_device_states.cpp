// broker/fleet/lane/lane_device_states.cpp
#include "broker/fleet/lane/lane_device_states.hpp"

#include <algorithm>
#include <utility>

#include "broker/fleet/device/usual_time.hpp"
#include "broker/fleet/lane/state_merge.hpp"
#include "broker/mqtt/age_claim.hpp"
#include "broker/rules/evidence.hpp"
#include "broker/session/hop/state_request.hpp"
#include "broker/session/leader/lane_clients.hpp"
#include "broker/session/topics/device_topics.hpp"
#include "broker/text/json/device_json.hpp"
#include "broker/text/json/json_object_writer.hpp"
#include "storage/base/invariant.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {
namespace {

using StateVerdict = LaneDeviceStates::Verdict;

constexpr unsigned state_ok = 200, state_is_full = StateVerdict::no_room;

StateVerdict no_state(BytesView device) {
  return {404, "device '" + Bytes{device} + "' has no state"};
}

std::optional<DeviceReplies::Reply> delta_message(BytesView device, const DeviceState& state,
                                                  BytesView delta) {
  if (delta == "{}" || !has_state_topics(device)) return std::nullopt;
  JsonObjectWriter payload;
  payload.number("version", state.version);
  payload.raw("delta", delta);
  return DeviceReplies::Reply::instruction(state_topic(device, "delta"), payload.finish());
}

// Returns 0 for null, and for a row that cannot be decoded.
std::uint64_t version_in_row(const Bytes* row) {
  if (row == nullptr) return 0;
  DeviceState head;
  ByteReader in{*row};
  return StateDiffer::read_head(in, head) ? head.version : 0;
}

}  // namespace

LaneDeviceStates::Draft LaneDeviceStates::open(BytesView device) const {
  LaneState& lane = context_.led(cluster::lane_of(device));
  Draft draft = decode(lane, device, rows_.latest(lane, {DeviceRowKind::state, device}));
  fitness_.load(lane, device, draft.state.reported);
  draft.state.fixes = latest_fixes(rows_, lane, device);
  draft.state.reported.note_clock(context_.wall);
  return draft;
}

LaneDeviceStates::Draft LaneDeviceStates::decode(LaneState& lane, BytesView device,
                                                 const Bytes* row) {
  auto state = decode_state(row);
  if (!state) return {lane, device, {}, "{}", true};
  Bytes delta = state->delta_json();
  return {lane, device, std::move(*state), std::move(delta)};
}

StateVerdict LaneDeviceStates::check(const Draft& draft, std::optional<std::uint64_t> version) {
  if (draft.is_unreadable) return {500, unreadable_state};
  const std::uint64_t stored = draft.state.version;
  if (version.value_or(stored) != stored) {
    return {409, "the state has version " + std::to_string(stored) + "; read it and try again"};
  }
  if (draft.state.is_too_large()) return {413, "the state would exceed 32 KiB; remove some values"};
  const std::size_t limit = context_.settings.fleet.devices_per_lane;
  if (limit == 0) return {state_is_full, "device state is off; set max_devices above 0"};
  if (stored == 0 && rows_.count(draft.lane, DeviceRowKind::state) >= limit) {
    return {state_is_full, "max_devices " + std::to_string(context_.settings.fleet.max_devices) +
                               " is reached; raise it, or delete the state of other devices"};
  }
  return {};
}

void LaneDeviceStates::observe(Draft& draft, const SampleNote& sample) {
  if (!alerts_.is_enabled()) return;
  if (!draft.watch) draft.watch = alerts_.load(draft.lane, draft.device);
  alerts_.observe(draft.lane, draft.device, draft.state, sample, *draft.watch);
}

// A request is never late, even if another node's clock has dated a value slightly ahead.
void LaneDeviceStates::observe_request(Draft& draft, const StateUpdate& update,
                                       bool is_from_device) {
  if (update.reported.empty() || !alerts_.is_enabled()) return;
  const WallMillis newest =
      newest_time(draft.state.reported.leaves(), context_.wall + clock_tolerance);
  using enum SampleNote::Kind;
  observe(draft, {{std::max(context_.wall, newest)}, is_from_device ? report : request});
}

void LaneDeviceStates::write(Draft& draft, UnitDraft& unit) {
  NARU_INVARIANT(!draft.is_unreadable && !draft.state.is_too_large());
  const Bytes* const stored = rows_.latest(draft.lane, {DeviceRowKind::state, draft.device});
  // A write since open() would be lost, and a device would ignore the repeated version.
  NARU_INVARIANT(version_in_row(stored) <= draft.state.version);
  ++draft.state.version;
  draft.state.updated_at = context_.wall;
  write_fitness(draft, unit);
  rows_.put(draft.lane, {DeviceRowKind::state, draft.device}, storage::encode_row(draft.state),
            unit);
  write_watch(draft, unit);
  const Bytes delta = draft.state.delta_json();
  // A device ignores a version that it has seen, so a crash must not take back an announced one.
  if (context_.settings.may_defer_writes && (delta != draft.old_delta || is_watched(draft.device)))
    unit.make_urgent();
  if (delta != draft.old_delta && clients_.find_device(draft.device) != nullptr) {
    if (auto message = delta_message(draft.device, draft.state, delta))
      replies_.add(draft.device, std::move(*message));
  }
}

void LaneDeviceStates::write_fitness(const Draft& draft, UnitDraft& unit) {
  runs_.observe(draft.lane, draft.device, draft.state);
  fitness_.store(draft.lane, draft.device, draft.state.reported, unit);
  write_fixes(draft, unit);  // Like fitness, they can change by a report that replaces no value.
}

void LaneDeviceStates::write_watch(Draft& draft, UnitDraft& unit) {
  if (auto watch = std::exchange(draft.watch, std::nullopt))
    alerts_.store(draft.lane, draft.device, std::move(*watch), unit);
}

void LaneDeviceStates::put_if_changed(const Draft& draft, DeviceRowKind kind, Bytes value,
                                      UnitDraft& unit) {
  const Bytes* const stored = rows_.latest(draft.lane, {kind, draft.device});
  if (stored != nullptr ? *stored != value : !value.empty())
    rows_.put(draft.lane, {kind, draft.device}, std::move(value), unit);
}

// The last fix is stored only while it stands in for the coordinates.
void LaneDeviceStates::write_fixes(const Draft& draft, UnitDraft& unit) {
  const FixFilter& fixes = draft.state.fixes;
  put_if_changed(draft, DeviceRowKind::fix_doubt,
                 FixDoubtRow{fixes.doubt, fixes.late_half}.encode(), unit);
  if (fixes.last && (fixes.doubt || draft.state.position(context_.wall) == fixes.last))
    put_if_changed(draft, DeviceRowKind::last_fix, storage::encode_row(*fixes.last), unit);
  else if (draft.has_forgotten_fix)
    put_if_changed(draft, DeviceRowKind::last_fix, {}, unit);
}

void LaneDeviceStates::forget_fixes(const Draft& draft, UnitDraft& unit) {
  put_if_changed(draft, DeviceRowKind::last_fix, {}, unit);
  put_if_changed(draft, DeviceRowKind::fix_doubt, {}, unit);
}

void LaneDeviceStates::erase_companions(const Draft& draft, UnitDraft& unit) {
  fitness_.store(draft.lane, draft.device, {}, unit);
  forget_fixes(draft, unit);
  put_if_changed(draft, DeviceRowKind::late_uploads, {}, unit);
  alerts_.on_state_deleted(draft.lane, draft.device, unit);
}

void LaneDeviceStates::write_and_announce(Draft& draft, UnitDraft& unit) {
  std::optional<DeviceState> previous;
  if (is_watched(draft.device)) previous = open(draft.device).state;
  write(draft, unit);
  for (DeviceProtocol* const protocol : protocols_) {
    protocol->on_state_written(draft.device, previous ? &*previous : nullptr, draft.state,
                               draft.state.delta_json() != draft.old_delta, unit);
  }
}

bool LaneDeviceStates::log_report(const hop::StreamAppend& report, const Evidence& evidence,
                                  UnitDraft& unit) {
  const WallMillis time = evidence.measured_at;
  if (!is_fit(evidence) || (time != 0 && time < year_2010)) return false;
  LaneState& lane = context_.led(report.lane);
  DeviceSlot* const slot = lane.devices().find_slot(report.key);
  if (slot == nullptr) return false;
  const Bytes* const row = DeviceRows::latest(lane, *slot, {DeviceRowKind::state, report.key});
  if (row == nullptr || is_watched(report.key) || runs_.follows(report.key)) return false;
  DeviceState head;
  if (ByteReader in{*row}; !StateDiffer::read_head(in, head)) return false;
  head.reported.note_clock(context_.wall);
  const auto [at, order] = place_message(head, report, time);
  if (order != StateSection::Order::wins_ties || !fitness_.is_all_fit(lane, *slot, report.key, at))
    return false;
  const std::uint64_t version = head.version++;
  const WallMillis written_at = std::exchange(head.updated_at, context_.wall);
  const auto edits = differ_.diff(*row, head, report.message.message->view().payload, at,
                                  evidence.source == TimeSource::device_clock);
  if (!edits ||
      (differ_.has_coordinates() &&
       DeviceRows::latest(lane, *slot, {DeviceRowKind::fix_doubt, report.key}) != nullptr))
    return false;
  std::optional<SampleNote> sample;
  if (alerts_.is_enabled()) {
    sample = describe_sample(report, at, evidence);
    sample->compare(differ_.replaced(), context_.wall - std::min(context_.wall, written_at));
    if (!alerts_.is_ordinary(lane, report.key, *sample, differ_.replaced())) return false;
  }
  rows_.change_state(lane, *slot, {report.key, version, *edits}, unit);
  if (sample) alerts_.on_logged_report(lane, report.key, *sample, unit);
  return true;
}

bool LaneDeviceStates::is_watched(BytesView device) const {
  return std::ranges::any_of(protocols_,
                             [&](DeviceProtocol* each) { return each->watches_state(device); });
}

void LaneDeviceStates::add_delta(LaneState& lane, BytesView device,
                                 std::vector<DeviceReplies::Reply>& deltas) {
  if (context_.settings.fleet.devices_per_lane == 0) return;
  const Bytes* const row = rows_.latest(lane, {DeviceRowKind::state, device});
  if (row == nullptr) return;
  const auto state = decode_state(row);
  if (auto delta = state ? delta_message(device, *state, state->delta_json()) : std::nullopt)
    deltas.push_back(std::move(*delta));
}

// ---- the API -----------------------------------------------------------------------------------

StateVerdict LaneDeviceStates::update(BytesView device, StateUpdate update, std::uint64_t request) {
  context_.notify(&DeviceEvents::flush);
  Draft draft = open(device);
  update.evidence = Evidence::of_arrival();
  const std::optional<GeoPosition> last_fix = draft.state.fixes.last;
  draft.state.merge(update, context_.wall, StateSection::Order::always_wins);
  StateVerdict verdict = check(draft, update.version);
  if (verdict.status != state_ok || !has_room(device)) {
    context_.output.answered.push_back({request, verdict.status == state_ok});
    return verdict;
  }
  UnitDraft unit{context_.units};
  if (can_end_fix(update.reported)) {  // An operator who removes a position wants it gone.
    draft.state.fixes = {};
    forget_fixes(draft, unit);
  } else {
    draft.state.fixes.last = last_fix;
  }
  observe_request(draft, update, false);
  write_and_announce(draft, unit);
  unit.request(request);
  unit.submit(true);
  return {state_ok, draft.state.json(device)};
}

StateVerdict LaneDeviceStates::erase(BytesView device, std::uint64_t request) {
  context_.notify(&DeviceEvents::flush);
  const Draft draft = open(device);
  if (draft.state.version == 0 && !draft.is_unreadable) {
    context_.output.answered.push_back({request, false});
    return no_state(device);
  }
  UnitDraft unit{context_.units};
  erase_companions(draft, unit);
  rows_.put(draft.lane, {DeviceRowKind::state, device}, {}, unit);
  unit.request(request);
  unit.submit(true);
  return {state_ok, draft.state.json(device)};
}

// ---- messages ----------------------------------------------------------------------------------

bool LaneDeviceStates::has_room(BytesView device) const {
  const auto streams_it = [&](DeviceProtocol* each) { return each->streams_state(device); };
  return context_.room.sessions &&
         (context_.room.streams || std::ranges::none_of(protocols_, streams_it));
}

void LaneDeviceStates::refuse_for_full_disk(const hop::StreamAppend& append) {
  // A guard must not rely on the values that the message would have replaced. Without room,
  // that takes one write for each device.
  context_.notify(&DeviceEvents::flush);
  if (context_.room.sessions ||
      std::ranges::any_of(open(append.key).state.reported.leaves(), &StateLeaf::is_fit)) {
    UnitDraft unit{context_.units};
    note_unmerged(append, 0, unit);
    unit.submit(false);
  }
  ++context_.counters.refused_disk_full;
  context_.units.refuse(append.reply);
}

void LaneDeviceStates::note_unmerged(const hop::StreamAppend& report, WallMillis time,
                                     UnitDraft& unit) {
  Draft draft = open(report.key);
  if (draft.state.version == 0) return;
  ++context_.counters.unmerged_reports;
  StateSection& reported = draft.state.reported;
  const bool is_own_time = time != 0 && !is_clock_reset(time, reported);
  reported.note_unmerged(is_own_time ? time : report.message.message->view().stamp.received_at,
                         is_own_time);
  if (is_own_time) runs_.note_missed(draft.device, time);
  write_fitness(draft, unit);
}

// The payload is searched and not parsed, since it may have been rejected as malformed.
void LaneDeviceStates::note_rejected(const hop::StreamAppend& request, UnitDraft& unit) {
  if (request.message.message->view().payload.find("reported") != BytesView::npos)
    note_unmerged(request, 0, unit);
}

void LaneDeviceStates::acknowledge(const hop::StreamAppend& append, UnitDraft& unit) {
  if (unit.empty()) return context_.units.accept(append.reply);
  unit.reply(append.reply);
  unit.submit(append.reply.number != 0);
}

void LaneDeviceStates::on_update(const hop::StreamAppend& append) {
  if (!has_room(append.key)) return refuse_for_full_disk(append);
  const Result<Bytes> json = repair_device_json(append.message.message->view().payload);
  if (!json) return reject(append, Verdict::of(json.error()));
  const BytesView request = *json;
  auto update = parse_state_update(request);
  if (!update) return reject(append, Verdict::of(update.error()));
  update->evidence = evidence_of_stated_update(
      evidence_of_request(append), stated_time(update->reported, context_.wall), context_.wall);
  Draft draft = open(append.key);
  const storage::Stamp& stamp = append.message.message->view().stamp;
  const DeviceState::Position last =
      std::exchange(draft.state.last_request, {stamp.epoch, stamp.publish, stamp.received_at});
  UnitDraft unit{context_.units};
  if (append.repeat != Repeat::none && stamp.publish != 0 && stamp.epoch == last.epoch &&
      stamp.publish <= last.publish) {
    unit.follow_earlier(draft.lane);  // The first attempt was merged, and may not be committed yet.
  } else {
    const WallMillis dated =
        mqtt::gateway_time(append.message.message->view().properties, stamp.received_at);
    if (append.repeat == Repeat::none && dated == 0) {
      draft.state.merge(*update, context_.wall, StateSection::Order::always_wins);
      observe_request(draft, *update, true);
    } else {  // It may have waited while newer values came.
      const auto [at, order] = place_message(draft.state, append, dated);
      if (runs_.merge(draft.lane, draft.device, draft.state, *update, at, order) &&
          !update->reported.empty())
        observe(draft, describe_sample(append, at, update->evidence));
    }
    const StateVerdict verdict = check(draft, update->version);
    if (verdict.status != state_ok) return reject(append, verdict);
    write_and_announce(draft, unit);
  }
  replies_.add(append.key, {state_topic(append.key, "update/accepted"),
                            draft.state.json(append.key, client_token_of(request))});
  unit.reply(append.reply);
  unit.submit(true);
}

void LaneDeviceStates::on_get(const hop::StreamAppend& append) {
  const Draft draft = open(append.key);
  if (draft.is_unreadable) return reject(append, {500, unreadable_state});
  if (draft.state.version == 0) return reject(append, no_state(append.key));
  const Bytes token = client_token_of(append.message.message->view().payload);
  replies_.add(append.key,
               {state_topic(append.key, "get/accepted"), draft.state.json(append.key, token)});
  context_.units.accept(append.reply);
}

void LaneDeviceStates::reject(const hop::StreamAppend& append, const StateVerdict& verdict) {
  const storage::MessageView& request = append.message.message->view();
  JsonObjectWriter error;
  error.number("code", verdict.status);
  error.text("error", verdict.text);
  if (const Bytes token = client_token_of(request.payload); !token.empty()) {
    error.raw("client_token", token);
  }
  replies_.add(append.key, {Bytes{request.topic} + "/rejected", error.finish()});
  UnitDraft unit{context_.units};
  note_rejected(append, unit);
  acknowledge(append, unit);
}

}  // namespace naru::broker
