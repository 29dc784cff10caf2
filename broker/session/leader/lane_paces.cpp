#include "broker/session/leader/lane_paces.hpp"

#include <algorithm>
#include <utility>

#include "broker/rules/expansion.hpp"
#include "broker/rules/stream_note.hpp"
#include "broker/session/leader/stream_position.hpp"

namespace naru::broker {

using namespace storage;  // NOLINT: the records are the vocabulary of this file.

namespace {

constexpr StoreMillis room_looked_for_every = 1'000;
constexpr std::size_t held_most = 128u << 20;
constexpr std::size_t parsed_bytes_per_part = 4096;

StreamRow envelope_of(const PaceRow& row) {
  return {{},
          0,
          static_cast<std::uint8_t>(StreamNote::envelope),
          text_of(BytesView{}, SplitNote{row.split}),
          row.message};
}

}  // namespace

std::optional<LanePaces::Rest> LanePaces::take_first(hop::StreamAppend& append) const {
  if (static_cast<StreamNote>(append.note) != StreamNote::paced) return std::nullopt;
  const SplitNote split = parse_split_note(StreamNote::paced, append.note_text);
  Rest rest{append.stream,
            append.key,
            {Message::encoded_of(append.message.message), Bytes{split.split}, split.every,
             context_.store_now, 1, 0}};
  const StreamRow envelope = envelope_of(rest.row);
  const SomeParts first = expand(envelope, 0, 1);
  rest.row.parts = static_cast<std::uint32_t>(first.of);
  append.note = static_cast<std::uint8_t>(StreamNote::none);
  append.note_text.resize(parse_note_text(append.note_text).rule.size());
  if (!first.rows.empty()) append.message.message = Message::decode(*first.rows.front().message);
  return rest;
}

void LanePaces::begin(LaneState& lane, const Rest& rest, UnitDraft& unit) {
  PaceRow row = rest.row;
  if (row.next >= row.parts) return;
  std::size_t held = row.message->size();
  held_.each([&](std::size_t of_lane) { held += of_lane; });
  if (held > held_most) {
    return append_parts(lane, rest.stream, rest.key, row, row.parts, unit);
  }
  held_[lane.lane()] += row.message->size();
  unit.add(lane, PacePut{rest.stream, rest.key, row});
  const Bytes name = name_in(rest.stream, rest.key);
  wait(lane, name, row);
  lane.paces()[name].reserved = std::move(row);
}

void LanePaces::let_out(LaneState& lane, BytesView stream, BytesView key, UnitDraft& unit) {
  if (lane.paces().empty()) return;
  const Bytes name = name_in(stream, key);
  const auto found = lane.paces().find(name);
  if (found == lane.paces().end() || !found->second.reserved) return;
  PaceRow row = *std::exchange(found->second.reserved, std::nullopt);
  append_parts(lane, stream, key, row, row.parts, unit);
  unit.add(lane, PacePassed{Bytes{stream}, Bytes{key}, 0});
  held_[lane.lane()] -= std::min(held_[lane.lane()], row.message->size());
  context_.dues.cancel(DueKind::pace, lane.lane(), name);
}

void LanePaces::append_parts(LaneState& lane, BytesView stream, BytesView key, PaceRow& row,
                             std::uint32_t end, UnitDraft& unit) {
  const Bytes name = name_in(stream, key);
  auto& [from, parts] = expanded_[lane.lane()][name];
  if (from.message != row.message || row.next < from.next || end > from.next + parts.size()) {
    const std::size_t early =
        std::min<std::size_t>(row.message->size() / parsed_bytes_per_part, row.parts / 16);
    parts = expand(envelope_of(row), row.next, end + early).rows;
    from = row;
  }
  const std::size_t used = std::min<std::size_t>(end - from.next, parts.size());
  for (std::size_t i = row.next - from.next; i < used; ++i) {
    const MessageRef made = Message::decode(*parts[i].message);
    MessageView view = made->view();
    view.stamp.received_at = context_.wall;  // As a delayed publish: it comes now.
    const MessageRef message = Message::make(view);
    const StreamLane::Place place = reserve_position(context_, lane, stream, key, unit);
    StreamAppended body;
    body.stream = Bytes{stream};
    body.offset = place.offset;
    body.row = {Bytes{key}, place.sequence, 0, {}, Message::encoded_of(message)};
    unit.add(lane, std::move(body), message);
  }
  if (used == parts.size()) expanded_[lane.lane()].erase(name);
  row.next = end;
}

void LanePaces::wait(LaneState& lane, BytesView name, const PaceRow& row) {
  context_.dues.set(DueKind::pace, lane.lane(), name, row.begun_at + row.next * row.every);
}

void LanePaces::due(LaneState& lane, BytesView name) {
  const auto found = lane.paces().find(name);
  if (found == lane.paces().end() || !found->second.reserved) return;
  if (!context_.room.streams) {
    return context_.dues.set(DueKind::pace, lane.lane(), name,
                             context_.store_now + room_looked_for_every);
  }
  const std::size_t zero = name.find('\0');
  const BytesView stream = name.substr(0, zero), key = name.substr(zero + 1);
  PaceRow& row = *found->second.reserved;
  const std::uint64_t passed = (context_.store_now - row.begun_at) / row.every + 1;
  const auto end = static_cast<std::uint32_t>(std::min<std::uint64_t>(passed, row.parts));
  if (end <= row.next) return wait(lane, name, row);
  UnitDraft unit{context_.units};
  if (end == row.parts) {
    let_out(lane, stream, key, unit);
  } else {
    append_parts(lane, stream, key, row, end, unit);
    unit.add(lane, PacePassed{Bytes{stream}, Bytes{key}, row.next});
    wait(lane, name, row);
  }
  unit.submit(false);
}

void LanePaces::restart(LaneState& lane) {
  for (const auto& [name, pace] : lane.paces()) {
    if (!pace.reserved) continue;
    held_[lane.lane()] += pace.reserved->message->size();
    wait(lane, name, *pace.reserved);
  }
}

void LanePaces::retry() {
  if (!std::exchange(has_failed_, false)) return;
  context_.each_lane([this](LaneState& lane) {
    held_[lane.lane()] = 0;
    expanded_[lane.lane()].clear();
    restart(lane);
  });
}

}  // namespace naru::broker
