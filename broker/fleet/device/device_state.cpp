// broker/fleet/device/device_state.cpp
#include "broker/fleet/device/device_state.hpp"

#include <algorithm>
#include <array>

#include <tuple>

#include "broker/text/json/device_json.hpp"
#include "broker/text/json/json_object_writer.hpp"
#include "broker/text/json/number_text.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {
namespace {

constexpr std::size_t client_token_bytes = 64;

bool is_client_token(const JsonSpan& value) {
  Bytes scratch;
  return value.kind == JsonSpan::Kind::text && said(value, scratch).size() <= client_token_bytes;
}

Error invalid_update(Bytes text) { return {Errc::invalid, std::move(text)}; }

Result<void> read_update_member(BytesView name, const JsonSpan& value, StateUpdate& update) {
  if (name == "reported" || name == "desired") {
    if (value.kind != JsonSpan::Kind::object && value.kind != JsonSpan::Kind::null) {
      return invalid_update(Bytes{name} + " must be an object, or null to remove all of it");
    }
    auto leaves = flatten_patch(value, name == "desired", &update.empty_objects);
    if (!leaves) return leaves.error();
    (name == "reported" ? update.reported : update.desired) = std::move(*leaves);
  } else if (name == "version") {
    update.version =
        value.kind == JsonSpan::Kind::number ? parse_whole_number(value.raw) : std::nullopt;
    if (!update.version) {
      return invalid_update("version must be a whole number, or 0 for a document that is new");
    }
  } else if (name != "client_token") {
    return invalid_update(
        "the fields of an update are reported, desired, version and client_token");
  } else if (!is_client_token(value)) {
    return invalid_update("client_token must be a string of at most 64 bytes");
  }
  return {};
}

}  // namespace

Result<StateUpdate> parse_state_update(BytesView text) {
  const std::array<JsonPath, 1> whole;
  std::array<JsonSpan, 1> found;
  if (!scan_json(text, whole, found) || found[0].kind != JsonSpan::Kind::object) {
    return invalid_update(
        R"(an update must be a JSON object, such as {"desired":{"locked":true}})");
  }
  StateUpdate update;
  bool has_section = false;
  JsonWalk walk{found[0].raw};
  Bytes scratch;
  for (JsonWalk::Entry each; walk.next(each);) {
    const BytesView name = said({JsonSpan::Kind::text, each.name}, scratch);
    if (const auto read = read_update_member(name, each.value, update); !read) return read.error();
    has_section = has_section || name == "reported" || name == "desired";
  }
  if (!has_section) return invalid_update("an update needs reported or desired");
  return update;
}

Bytes client_token_of(BytesView request) {
  static const std::array paths = {JsonPath{Bytes{"client_token"}}};
  std::array<JsonSpan, 1> found;
  Result<Bytes> repaired;
  const bool has_token =
      scan_device_json(request, paths, found, repaired) && is_client_token(found[0]);
  return has_token ? Bytes{found[0].raw} : Bytes{};
}

bool DeviceState::is_ordinary_move(const StateLeaves& patch, WallMillis at,
                                   FixFilter::Timing timing) const {
  OrdinaryMove move;
  for (const StateLeaf& change : patch) {
    if (change.value.empty()) return false;
    if (position_field(change.path) == PositionField::none) continue;
    const StateLeaf* const old = reported.find(change.path);
    if (old == nullptr || old->at > at) return false;
    const bool is_timed = timing == FixFilter::Timing::device_clock;
    if (!move.add(change.path, old->value, change.value,
                  is_timed ? std::optional{at - old->at} : std::nullopt))
      return false;
  }
  return move.is_complete() && !(move.has_coordinates() && (fixes.doubt || fixes.late_half));
}

bool DeviceState::merge(const StateUpdate& update, WallMillis at, StateSection::Order order) {
  using enum FixFilter::Timing;
  const FixFilter::Timing timing = order == StateSection::Order::always_wins ? request
                                   : update.evidence.source == TimeSource::device_clock
                                       ? device_clock
                                       : arrival;
  const bool is_ordinary = is_ordinary_move(update.reported, at, timing);
  const auto before = is_ordinary ? std::nullopt : find_position(reported.leaves());
  for (const Bytes& path : update.left_out) reported.distrust(path, at);
  bool is_reported = reported.merge(update.reported, at, order, update.evidence);
  if (!is_ordinary) {
    for (const StateLeaf& leaf : update.reported) {
      if (is_missing_coordinate(leaf)) reported.distrust(leaf.path, at);
    }
    const std::optional<GeoPosition> after = find_position(reported.leaves());
    fixes.note(before, after, update.reported, at, timing);
    fixes.note_late(reported, after, update.reported, at, timing);
  }
  for (const Bytes& path : update.empty_objects)
    is_reported = reported.note_object(path, at) || is_reported;
  return desired.merge(update.desired, at, order) || is_reported;
}

StateSection::Order DeviceState::place_own(Position& message, bool has_own_time) {
  // A lane that was restored from a backup can give lower epochs, so only the clock can make a
  // message of another connection late.
  if (message.epoch == newest.epoch && message.publish < newest.publish) {
    if (!has_own_time) message.at = std::min(message.at, newest.at);
    return StateSection::Order::loses_ties;
  }
  const bool follows =
      std::tie(message.epoch, message.publish) >= std::tie(newest.epoch, newest.publish);
  if (follows && !has_own_time && !reported.is_in_future(newest.at))
    message.at = std::max(message.at, newest.at);
  if (follows || message.at > newest.at) newest = message;
  return StateSection::Order::wins_ties;
}

WallMillis DeviceState::last_report_at() const {
  for (const StateLeaves* const list :
       {&desired.leaves(), &desired.removals(), &reported.removals()}) {
    if (std::ranges::count(*list, updated_at, &StateLeaf::at) != 0) return 0;
  }
  return updated_at;
}

Bytes DeviceState::json(BytesView device, BytesView client_token) const {
  JsonObjectWriter times;
  times.raw("reported", times_json(reported.leaves()));
  times.raw("desired", times_json(desired.leaves()));
  JsonObjectWriter document;
  document.text("device", device);
  document.number("version", version);
  document.number("updated_at", updated_at);
  document.raw("reported", values_json(reported.leaves()));
  document.raw("desired", values_json(desired.leaves()));
  document.raw("delta", delta_json());
  document.raw("metadata", times.finish());
  if (!client_token.empty()) document.raw("client_token", client_token);
  return document.finish();
}

Result<DeviceState> decode_state(const Bytes* row) {
  DeviceState state;
  if (row != nullptr && !storage::decode_row(*row, state))
    return Error{Errc::corrupt, unreadable_state};
  return state;
}

}  // namespace naru::broker
