// broker/fleet/aws_iot/lane_shadows.cpp
#include "broker/fleet/aws_iot/lane_shadows.hpp"

#include "broker/fleet/device/usual_time.hpp"
#include "broker/fleet/lane/device_replies.hpp"
#include "broker/fleet/lane/state_merge.hpp"
#include "broker/rules/measurement_times.hpp"
#include "broker/session/leader/device_rows.hpp"
#include "broker/session/topics/device_topics.hpp"
#include "storage/base/invariant.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {
namespace {

using ShadowVerdict = LaneShadows::Verdict;

constexpr unsigned shadow_ok = 200;

struct ShadowRow {
  explicit ShadowRow(ShadowName shadow)
      : kind(shadow.name.empty() ? DeviceRowKind::state : DeviceRowKind::shadow), id(shadow.thing) {
    if (!shadow.name.empty()) id.append(1, '\0').append(shadow.name);
  }
  DeviceRowName name() const { return {kind, id}; }

  DeviceRowKind kind;
  Bytes id;
};

ShadowVerdict no_shadow(ShadowName shadow) {
  const Bytes name = Bytes{shadow.thing} + (shadow.name.empty() ? "" : "~") + Bytes{shadow.name};
  return {404, "No shadow exists with name: '" + name + "'"};
}

// Returns true if a failover has repeated a request that is no newer than the last one applied.
bool was_applied(const hop::StreamAppend* own, const DeviceState& shadow) {
  if (own == nullptr || own->repeat == Repeat::none) return false;
  const storage::Stamp& stamp = own->message.message->view().stamp;
  return stamp.epoch == shadow.last_request.epoch && stamp.publish <= shadow.last_request.publish;
}

// Returns the shadow without the values that it had at this time.
DeviceState written_after(const DeviceState& shadow, WallMillis time) {
  const StateLeaves removal = *flatten_patch({JsonSpan::Kind::null, "null"});
  DeviceState rest = shadow;
  rest.merge({removal, removal, {}}, time, StateSection::Order::wins_ties);
  const auto size = [](const DeviceState& each) {
    return each.reported.leaves().size() + each.desired.leaves().size();
  };
  if (size(rest) != size(shadow)) ++rest.version;
  return rest;
}

// The documents state only whole seconds, which are too coarse for the erasure of a range.
Bytes times_of_values(std::initializer_list<const StateLeaves*> quoted) {
  MeasurementTimes times;
  for (const StateLeaves* leaves : quoted) {
    for (const StateLeaf& leaf : *leaves) times.add(leaf.at);
  }
  return times.as_property();
}

std::optional<DeviceReplies::Reply> shadow_delta(const LaneContext& context, DeviceReplies& replies,
                                                 ShadowName shadow, const DeviceState& state,
                                                 const AwsMessage& request) {
  Bytes delta = shadow_delta_json(state, request, context.wall);
  if (delta.empty()) return std::nullopt;
  auto reply = DeviceReplies::Reply::instruction(
      shadow_topic(shadow.thing, shadow.name) + "/update/delta", std::move(delta));
  if (replies.has_rule(reply.topic)) {  // Only a record needs the times.
    const StateLeaves quoted = state.desired.missing_from(state.reported);
    reply.properties = times_of_values({&quoted});
  }
  return reply;
}

Evidence evidence_of_update(const Evidence& of_request, const StateUpdate& patch,
                            const AwsMessage& message, WallMillis now) {
  WallMillis stated = stated_time(patch.reported, now);
  if (stated == 0)
    stated =
        stated_time({{Bytes{"timestamp"} + '\0', Bytes{message.member("timestamp").raw}}}, now);
  return evidence_of_stated_update(of_request, stated, now);
}

// An index that cannot be decoded is rebuilt from the shadows. The start has logged the error.
ShadowIndex decode_shadow_index(const LaneState& lane, BytesView thing, const Bytes* row) {
  ShadowIndex index;
  if (row == nullptr || storage::decode_row(*row, index)) return index;
  index = {};
  for (const BytesView name : lane.devices().names_under(DeviceRowKind::shadow, thing))
    index.note_created(name, 0);
  return index;
}

}  // namespace

// ---- rows --------------------------------------------------------------------------------------

LaneDeviceStates::Draft LaneShadows::open(ShadowName shadow) const {
  if (shadow.name.empty()) return states_.open(shadow.thing);
  LaneState& lane = lane_of_thing(shadow.thing);
  return LaneDeviceStates::decode(lane, shadow.thing, rows_.latest(lane, ShadowRow{shadow}.name()));
}

ShadowIndex LaneShadows::load_index(BytesView thing) const {
  const LaneState& lane = lane_of_thing(thing);
  return decode_shadow_index(lane, thing, rows_.latest(lane, {DeviceRowKind::shadows, thing}));
}

void LaneShadows::put(ShadowName shadow, Bytes row, UnitDraft& unit) {
  rows_.put(lane_of_thing(shadow.thing), ShadowRow{shadow}.name(), std::move(row), unit);
}

void LaneShadows::put_index(BytesView thing, const ShadowIndex& index, UnitDraft& unit) {
  rows_.put(lane_of_thing(thing), {DeviceRowKind::shadows, thing},
            index.empty() ? Bytes{} : storage::encode_row(index), unit);
}

// The indexes that only remember a deletion stay, so they get at most half of the room.
bool LaneShadows::has_room_for_index(BytesView thing, bool is_for_deletion) const {
  const std::size_t room =
      std::size_t{context_.settings.fleet.devices_per_lane} * (is_for_deletion ? 1 : 2);
  return !load_index(thing).empty() ||
         rows_.count(lane_of_thing(thing), DeviceRowKind::shadows) < room;
}

ShadowVerdict LaneShadows::get(const LaneState& lane, ShadowName shadow, WallMillis now) {
  const auto state = decode_state(lane.devices().find(ShadowRow{shadow}.name()));
  if (!state) return {500, unreadable_state};
  if (state->version == 0) return no_shadow(shadow);
  return {shadow_ok, shadow_json(*state, AwsMessage{{}}, now)};
}

std::vector<Bytes> LaneShadows::names(const LaneState& lane, BytesView thing) {
  return decode_shadow_index(lane, thing, lane.devices().find({DeviceRowKind::shadows, thing}))
      .names();
}

// ---- requests ----------------------------------------------------------------------------------

bool LaneShadows::has_room(const AwsRequest& request) const {
  const auto can_send = [&](const char* response) {
    return context_.room.streams ||
           !replies_.has_rule(shadow_topic(request.thing, request.name) + response);
  };
  if (request.kind == AwsRequest::Kind::shadow_update)
    return context_.room.sessions && can_send("/update/accepted") && can_send("/update/documents");
  return request.kind != AwsRequest::Kind::shadow_delete || can_send("/delete/accepted");
}

void LaneShadows::on(const hop::StreamAppend& append, const AwsRequest& request) {
  if (!has_room(request)) return states_.refuse_for_full_disk(append);
  const storage::MessageView& view = append.message.message->view();
  const AwsMessage message{view.payload};
  const bool is_own = view.sender == request.thing && view.stamp.publish != 0;
  UnitDraft unit{context_.units};
  const Verdict verdict = serve(request, view.payload, message, is_own ? &append : nullptr,
                                evidence_of_request(append), unit);
  if (verdict.status != shadow_ok) {
    NARU_INVARIANT(unit.empty());  // A rejected request changes no shadow.
    if (request.name.empty()) states_.note_rejected(append, unit);
    replies_.add(request.thing,
                 {Bytes{view.topic} + "/rejected",
                  shadow_error_json({verdict.status, verdict.text}, message, context_.wall)});
  }
  if (unit.empty()) return context_.units.accept(append.reply);
  unit.reply(append.reply);
  unit.submit(true);
}

ShadowVerdict LaneShadows::change(const AwsRequest& request, BytesView body, std::uint64_t number) {
  if (!has_room(request)) {
    context_.output.answered.push_back({number, true});
    return {};
  }
  context_.notify(&DeviceEvents::flush);
  UnitDraft unit{context_.units};
  Verdict verdict = serve(request, body, AwsMessage{body}, nullptr, Evidence::of_arrival(), unit);
  if (unit.empty()) {
    context_.output.answered.push_back({number, false});
  } else {
    unit.request(number);
    unit.submit(true);
  }
  return verdict;
}

ShadowVerdict LaneShadows::serve(const AwsRequest& request, BytesView body,
                                 const AwsMessage& message, const hop::StreamAppend* own,
                                 const Evidence& evidence, UnitDraft& unit) {
  const ShadowName shadow{request.thing, request.name};
  if (auto error = check_shadow_request(shadow.name, body, message)) {
    return {error->code, std::move(error->message)};
  }
  if (request.kind == AwsRequest::Kind::shadow_update)
    return update(shadow, message, own, evidence, unit);
  if (request.kind == AwsRequest::Kind::shadow_delete) return erase(shadow, message, own, unit);
  const LaneDeviceStates::Draft draft = open(shadow);
  if (draft.is_unreadable) return {500, unreadable_state};
  if (draft.state.version == 0) return no_shadow(shadow);
  Bytes document = shadow_json(draft.state, message, context_.wall);
  DeviceReplies::Reply reply{shadow_topic(shadow.thing, shadow.name) + "/get/accepted", document};
  if (replies_.has_rule(reply.topic)) {
    reply.properties =
        times_of_values({&draft.state.reported.leaves(), &draft.state.desired.leaves()});
  }
  replies_.add(shadow.thing, std::move(reply));
  return {shadow_ok, std::move(document)};
}

ShadowVerdict LaneShadows::accept(ShadowName shadow, BytesView operation, Bytes document,
                                  UnitDraft& unit) {
  Bytes topic = shadow_topic(shadow.thing, shadow.name);
  topic.append("/").append(operation).append("/accepted");
  replies_.add_change(shadow.thing, {std::move(topic), document}, unit);
  return {shadow_ok, std::move(document)};
}

ShadowVerdict LaneShadows::update(ShadowName shadow, const AwsMessage& message,
                                  const hop::StreamAppend* own, const Evidence& evidence,
                                  UnitDraft& unit) {
  StateUpdate patch;
  if (auto error = read_shadow_update(message, patch))
    return {error->code, std::move(error->message)};
  patch.evidence = evidence_of_update(evidence, patch, message, context_.wall);
  const WallMillis now = context_.wall;
  LaneDeviceStates::Draft draft = open(shadow);
  if (draft.is_unreadable) return {500, unreadable_state};
  const DeviceState previous = draft.state;
  DeviceState& state = draft.state;
  if (was_applied(own, previous)) {
    unit.follow_earlier(draft.lane);  // A failover has repeated the request.
    return accept(shadow, "update", shadow_updated_json(patch, state.version, message, now), unit);
  }
  const bool is_new = previous.version == 0, is_named = !shadow.name.empty();
  ShadowIndex index = is_new ? load_index(shadow.thing) : ShadowIndex{};
  const std::uint64_t version = is_new ? index.deleted_version(shadow.name, now) : state.version;
  if (patch.version.value_or(version) != version) return {409, "Version conflict"};
  if (is_new && is_named &&
      (index.names().size() >= ShadowIndex::named_max ||
       !has_room_for_index(shadow.thing, false))) {
    return {507, "A thing can have 32 named shadows, and max_devices " +
                     std::to_string(context_.settings.fleet.max_devices) + " limits the things"};
  }
  if (own != nullptr) {
    const storage::Stamp& stamp = own->message.message->view().stamp;
    state.last_request = {stamp.epoch, stamp.publish, stamp.received_at};
  }
  state.merge(patch, now, StateSection::Order::always_wins);
  if (state.is_too_large()) return {413, "The shadow would exceed 32 KiB"};
  if (Verdict full = is_named ? Verdict{} : states_.check(draft, {}); full.status != shadow_ok) {
    return full;
  }
  if (is_new && (is_named || !index.empty())) {
    index.note_created(shadow.name, now);
    NARU_INVARIANT(!is_named || index.names().size() <= ShadowIndex::named_max);
    put_index(shadow.thing, index, unit);
  }
  state.version = version;
  if (is_named) {
    ++state.version;
    state.updated_at = now;
    put(shadow, storage::encode_row(state), unit);
  } else {
    states_.observe_request(draft, patch, own != nullptr);
    states_.write(draft, unit);
  }
  NARU_INVARIANT(state.version > std::max(previous.version, version));  // Or devices ignore it.
  Verdict verdict =
      accept(shadow, "update", shadow_updated_json(patch, state.version, message, now), unit);
  // A device that answers a delta with the same wrong value must not get that delta forever.
  const bool with_delta = !patch.desired.empty() || state.delta_json() != draft.old_delta;
  announce(shadow, &previous, state, with_delta, message, unit);
  return verdict;
}

ShadowVerdict LaneShadows::erase(ShadowName shadow, const AwsMessage& message,
                                 const hop::StreamAppend* own, UnitDraft& unit) {
  const LaneDeviceStates::Draft draft = open(shadow);
  const DeviceState& state = draft.state;
  const std::uint64_t version = state.version;
  const bool is_repeat = own != nullptr && own->repeat != Repeat::none;
  const std::uint64_t deleted =
      is_repeat ? load_index(shadow.thing).deleted_version(shadow.name, context_.wall) : 0;
  if (version == 0 ? deleted != 0 : was_applied(own, state)) {
    unit.follow_earlier(lane_of_thing(shadow.thing));
    return accept(shadow, "delete",
                  shadow_deleted_json(std::max(version, deleted), message, context_.wall), unit);
  }
  if (version == 0 && !draft.is_unreadable) return no_shadow(shadow);
  const WallMillis asked_at = is_repeat ? own->message.message->view().stamp.received_at : 0;
  if (is_repeat && state.updated_at > asked_at) {  // It may have been created again since.
    put(shadow, storage::encode_row(written_after(state, asked_at)), unit);
    return accept(shadow, "delete", shadow_deleted_json(version, message, context_.wall), unit);
  }
  if (has_room_for_index(shadow.thing, true)) {
    ShadowIndex index = load_index(shadow.thing);
    index.note_deleted(shadow.name, version, context_.wall);
    NARU_INVARIANT(std::ranges::count(index.names(), shadow.name) == 0);
    put_index(shadow.thing, index, unit);
  }
  if (shadow.name.empty()) states_.erase_companions(draft, unit);
  put(shadow, {}, unit);
  return accept(shadow, "delete", shadow_deleted_json(version, message, context_.wall), unit);
}

std::vector<DeviceReplies::Reply> LaneShadows::deltas(BytesView thing) {
  std::vector<DeviceReplies::Reply> found;
  std::vector<Bytes> shadows = load_index(thing).names();
  shadows.emplace_back();
  for (const Bytes& name : shadows) {
    if (!replies_.is_wanted(shadow_topic(thing, name) + "/update/delta")) continue;
    const ShadowName shadow{thing, name};
    if (auto delta = shadow_delta(context_, replies_, shadow, open(shadow).state, AwsMessage{{}}))
      found.push_back(std::move(*delta));
  }
  return found;
}

void LaneShadows::announce(ShadowName shadow, const DeviceState* previous,
                           const DeviceState& current, bool with_delta, const AwsMessage& request,
                           UnitDraft& unit) {
  if (!has_state_topics(shadow.thing)) return;
  const Bytes topic = shadow_topic(shadow.thing, shadow.name) + "/update/";
  if (auto delta =
          with_delta ? shadow_delta(context_, replies_, shadow, current, request) : std::nullopt)
    replies_.add(shadow.thing, std::move(*delta));
  if (previous == nullptr || !replies_.is_wanted(topic + "documents")) return;
  DeviceReplies::Reply documents{topic + "documents",
                                 shadow_documents_json(*previous, current, request, context_.wall)};
  documents.properties = times_of_values({&previous->reported.leaves(), &previous->desired.leaves(),
                                          &current.reported.leaves(), &current.desired.leaves()});
  replies_.add_change(shadow.thing, std::move(documents), unit);
}

}  // namespace naru::broker
