#include "broker/session/leader/lane_streams.hpp"

#include <algorithm>
#include <utility>

#include "broker/mqtt/routing/origin_node.hpp"
#include "broker/rules/rule.hpp"
#include "broker/session/hop/joined_report.hpp"
#include "broker/session/leader/lane_origins.hpp"
#include "broker/session/leader/stream_position.hpp"
#include "broker/sink/sink_position.hpp"
#include "cluster/lanes/lane_id.hpp"
#include "storage/base/limits.hpp"

namespace naru::broker {

using namespace storage;  // NOLINT: the records are the vocabulary of this file.

namespace {
constexpr std::uint64_t mark_every = 4'096;  // Records of a stream between two marks.
// A lane remembers one key without records for so many bytes of memory_limit, which is about 4% of
// it for a stream. A quiet device then keeps its sequence, and a new one begins at 1.
constexpr std::uint64_t memory_per_spare_key = 1 << 20;
}  // namespace

LaneStreams::Name LaneStreams::name_of(const storage::Origin& origin, LaneId lane, BytesView stream,
                                       BytesView rule) {
  name_.assign(stream).append(1, '\0').append(rule);
  const auto next = static_cast<std::uint32_t>(names_.size());
  return {origin, context_.arrival_scope(lane), names_.try_emplace(name_, next).first->second};
}

// It may come again, and its offset is given to another one.
void LaneStreams::failed(const storage::Record& record, const MessageRef& message) {
  const auto& body = std::get<StreamAppended>(record.body);
  const BytesView rule = parse_note_text(body.row.note_text).source;
  arrived_.erase(name_of(message->view().origin, record.head.lane, body.stream, rule));
}

void LaneStreams::add_mark(LaneState& lane, StreamMarked mark, UnitDraft& unit) {
  const std::vector<TimeRun>& runs = lane.stream(mark.stream).runs().closed();
  if (!runs.empty()) unit.add(lane, TimeRunsPut{mark.stream, runs});
  unit.add(lane, lane.stream(mark.stream).sizes(mark.stream));
  unit.add(lane, std::move(mark));
}

// Where there are too many, those without a record make room.
bool LaneStreams::has_no_key_left(LaneState& lane, BytesView name, BytesView key, UnitDraft& unit) {
  const auto most = context_.settings.stream_keys.find(name);
  if (most == context_.settings.stream_keys.end()) return false;
  StreamLane& stream = lane.stream(name);
  const bool has_room = stream.keys() < most->second || stream.is_forgetting();
  if (has_room || stream.knows(key)) return false;
  auto mark = stream.forget_keys(name, lane.markable(name));
  if (!mark) return true;
  add_mark(lane, std::move(*mark), unit);
  return false;
}

void LaneStreams::append_event(LaneState& lane, BytesView stream, const MessageRef& message,
                               UnitDraft& unit) {
  BytesView key = message->view().sender.substr(0, limits::stream_key_bytes);
  if (has_no_key_left(lane, stream, key, unit)) key = {};
  const StreamLane::Place place = reserve_position(context_, lane, stream, key, unit);
  StreamAppended body;
  body.stream = stream;
  body.offset = place.offset;
  body.row = {Bytes{key}, place.sequence, 0, {}, Message::encoded_of(message)};
  unit.add(lane, std::move(body), message);
}

void LaneStreams::reject_key(hop::StreamAppend append) {
  const Bytes text = append.stream + ": " + append.key;
  to_dead_letters(std::move(append), StreamNote::too_many_keys, text);
}

void LaneStreams::to_dead_letters(hop::StreamAppend append, StreamNote note, BytesView text) {
  append.note = static_cast<std::uint8_t>(note);
  append.note_text = Bytes{parse_note_text(append.note_text).source}.append(": ").append(text);
  append.stream = dead_letter_stream;
  append.key = Bytes{append.message.message->view().sender};
  ++context_.counters.dead_letters;
  // Another node must not get it: the sender's waits for an answer of this one.
  const LaneId home = cluster::lane_of(append.key);
  const Place leader = context_.settings.leader_of(home);
  const bool is_here = member_of(leader) == context_.settings.cluster.member;
  // A relay resends it only when this lane changes its leader.
  if (is_here && !context_.units.is_replicated()) append.lane = home;
  context_.to_leader_of(append.lane, std::move(append));
}

LaneStreams::Admission LaneStreams::admit(LaneState& lane, const hop::StreamAppend& append) {
  if (append.repeat != Repeat::none) {
    const storage::Origin& origin = append.message.message->view().origin;
    const BytesView rule = parse_note_text(append.note_text).source;
    if (append.repeat == Repeat::owed && lane.has_seen({origin, append.stream, Bytes{rule}})) {
      ++context_.counters.repeated;
      return Admission::is_committed;
    }
    if (const auto* const offset =
            arrived_.find(name_of(origin, lane.lane(), append.stream, rule))) {
      if (*offset < lane.stream(append.stream).end()) return Admission::is_committed;
      // Without replication, the sender tries again.
      return context_.units.is_replicated() ? Admission::is_uncommitted : Admission::is_refused;
    }
  }
  // A bridge's dead letter replaces an entry of its queue, which cannot drain until it is stored.
  const bool frees_queue = append.stream == dead_letter_stream && is_bridge_note(append.note_text);
  const bool has_room = frees_queue ? context_.room.ledger : context_.room.streams;
  if (!has_room) ++context_.counters.refused_disk_full;
  return has_room && !context_.units.is_behind_failed(append.reply) ? Admission::is_new
                                                                    : Admission::is_refused;
}

void LaneStreams::on(hop::StreamAppend& append, UnitDraft& unit) {
  LaneState& lane = context_.led(append.lane);
  const Admission admission = admit(lane, append);
  if (admission == Admission::is_new) return store(lane, append, unit);
  if (admission == Admission::is_refused) {
    unit.submit(false);
    return context_.units.refuse(append.reply);
  }
  if (admission == Admission::is_uncommitted) unit.follow_earlier(lane);
  if (unit.empty()) return context_.units.accept(append.reply);
  unit.reply(append.reply);
  unit.submit(true);
}

void LaneStreams::store(LaneState& lane, hop::StreamAppend& append, UnitDraft& unit) {
  const MessageRef& message = append.message.message;
  const BytesView rule = parse_note_text(append.note_text).source;
  const bool is_owed = append.repeat == Repeat::owed;
  const bool is_full = has_no_key_left(lane, append.stream, append.key, unit);
  if (is_full && append.stream == dead_letter_stream) {
    append.key.clear();  // One for all that are too many.
  } else if (is_full) {
    if (!unit.empty()) {  // It has the report, and the dead letter may go to another lane.
      append.reply = half_of(append.reply);
      unit.reply(append.reply);
      unit.submit(true);
    }
    return reject_key(std::move(append));
  }
  paces_.let_out(lane, append.stream, append.key, unit);
  const std::optional<LanePaces::Rest> rest = paces_.take_first(append);
  const StreamLane::Place place = reserve_position(context_, lane, append.stream, append.key, unit);
  const storage::Origin& origin = message->view().origin;
  // Our own come from another node where their publisher's lane is led there.
  const bool is_far = context_.units.is_replicated() ||
                      !is_from_node(origin, context_.settings.node) ||
                      member_of(append.reply.place) != context_.settings.cluster.member;
  const bool may_break_off =
      append.reply.number != 0 && (is_far || append.repeat == Repeat::in_doubt);
  if (may_break_off) {
    arrived_.put(name_of(origin, lane.lane(), append.stream, rule)) = place.offset;
  }
  StreamAppended body;
  body.stream = std::move(append.stream);
  body.offset = place.offset;
  // What may come again is told from others by its rule.
  const bool is_plain = static_cast<StreamNote>(append.note) == StreamNote::none;
  if (is_plain && !is_owed && !may_break_off) append.note_text.clear();
  body.row = {std::move(append.key), place.sequence, append.note, std::move(append.note_text),
              Message::encoded_of(message)};
  body.once = is_owed;
  if (is_owed) origins_.note(message->view(), lane.lane());
  unit.add(lane, std::move(body), message);
  if (rest) paces_.begin(lane, *rest, unit);
  unit.reply(append.reply);
  unit.submit(append.reply.number != 0);
}

void LaneStreams::appended(LaneState& lane, const StreamAppended& record) {
  ++context_.counters.stream_records;
  StreamLane& stream = lane.stream(record.stream);
  stream.date(record.offset, context_.store_now);
  const std::uint64_t enough = stream.marked() + mark_every;
  if (record.offset < enough || lane.markable(record.stream) < enough) return;
  UnitDraft unit{context_.units};
  add_mark(lane, stream.mark(record.stream, lane.markable(record.stream)), unit);
  unit.submit(false);
}

void LaneStreams::enforce_retention(BytesView stream, const FirstToKeep& first_to_keep) {
  context_.each_lane([&](LaneState& lane) {
    if (!context_.decides(lane.lane())) return;
    const auto found = lane.streams().find(stream);
    if (found == lane.streams().end()) return;
    trim_to(lane, stream, first_to_keep(lane.lane(), found->second));
  });
}

void LaneStreams::trim_to(LaneState& lane, BytesView stream, std::uint64_t first_to_keep) {
  UnitDraft unit{context_.units};
  trim(lane, stream, first_to_keep, unit);
  unit.submit(false);
}

void LaneStreams::trim(LaneState& lane, BytesView stream, std::uint64_t point, UnitDraft& unit) {
  StreamLane& known = lane.stream(stream);
  const std::uint64_t most = lane.markable(stream);
  point = std::min(point, most + 1);
  if (point <= known.first()) return;
  unit.add(lane, StreamTrimmed{Bytes{stream}, point});
  known.reserve_trim(point);
  const auto spare =
      static_cast<std::size_t>(context_.settings.limits.node_memory / memory_per_spare_key);
  std::optional<StreamMarked> forgetting = known.forget_keys(stream, most, spare);
  add_mark(lane, forgetting ? std::move(*forgetting) : known.mark(stream, most), unit);
}

bool LaneStreams::clear(BytesView stream, std::uint64_t request) {
  LaneDrafts units{context_.units};
  context_.each_lane([&](LaneState& lane) {
    if (!context_.decides(lane.lane()) || !lane.streams().contains(stream)) return;
    trim(lane, stream, lane.stream(stream).end(), units.of(lane.lane()));
  });
  return units.submit(request, true);
}

void LaneStreams::mark_all() {
  context_.each_lane([&](LaneState& lane) {
    if (!context_.decides(lane.lane())) return;
    UnitDraft unit{context_.units};
    for (const auto& [name, stream] : lane.streams()) {
      const std::uint64_t most = lane.markable(name);
      if (most > stream.marked()) add_mark(lane, stream.mark(name, most), unit);
    }
    unit.submit(true);
  });
}

void LaneStreams::put_consumer(BytesView stream, BytesView consumer, BytesView cursor,
                               std::uint64_t request) {
  LaneState& lane = context_.led(cluster::lane_of(consumer));
  if (!context_.decides(lane.lane())) return context_.output.answered.push_back({request, true});
  UnitDraft unit{context_.units};
  unit.add(lane, ConsumerPut{Bytes{stream}, Bytes{consumer}, Bytes{cursor}});
  unit.request(request);
  unit.submit(true);
}

// ---- sinks -------------------------------------------------------------------------------------

namespace {

SinkLane sink_lane_of(const LaneState& lane, BytesView stream, BytesView sink) {
  SinkLane result{lane.lane()};
  read_sink_position(lane.consumer(stream, sink_cursor_name(sink)),
                     lane.consumer(stream, sink_rewind_name(sink)), result);
  const auto found = lane.streams().find(stream);
  if (found == lane.streams().end()) return result;
  result.first = found->second.first();
  result.end = found->second.end();
  result.gaps = found->second.gaps();
  result.bytes = found->second.bytes();
  result.since = found->second.received_at(std::max(result.first, result.next));
  return result;
}

}  // namespace

std::vector<SinkLane> LaneStreams::sink_lanes(BytesView stream, BytesView sink) const {
  std::vector<SinkLane> lanes;
  context_.each_lane([&](const LaneState& lane) {
    if (context_.decides(lane.lane())) lanes.push_back(sink_lane_of(lane, stream, sink));
  });
  return lanes;
}

bool LaneStreams::put_rewinds(BytesView stream, BytesView sink,
                              const std::vector<SinkPlace>& places, std::uint64_t request) {
  LaneDrafts units{context_.units};
  for (SinkPlace place : places) {
    if (!context_.decides(place.lane)) continue;
    LaneState& lane = context_.led(place.lane);
    place.offset = std::min(place.offset, start_of(sink_lane_of(lane, stream, sink)));
    units.of(place.lane)
        .add(lane, ConsumerPut{Bytes{stream}, sink_rewind_name(sink), sink_rewind_text(place)});
  }
  return units.submit(request, true);
}

bool LaneStreams::put_offsets(BytesView stream, BytesView sink,
                              const std::vector<SinkPlace>& offsets, std::uint64_t request) {
  const Bytes consumer = sink_cursor_name(sink);
  LaneDrafts units{context_.units};
  for (const SinkPlace& each : offsets) {
    if (!context_.decides(each.lane)) continue;
    units.of(each.lane).add(context_.led(each.lane),
                            ConsumerPut{Bytes{stream}, consumer, sink_cursor_text(each)});
  }
  return units.submit(request, false);
}

bool LaneStreams::put_claims(BytesView stream, BytesView sink, const std::vector<SinkClaim>& claims,
                             std::uint64_t request) {
  const Bytes consumer = sink_cursor_name(sink);
  LaneDrafts units{context_.units};
  for (const auto& [place, replaces, writer] : claims) {
    if (!context_.decides(place.lane)) continue;
    LaneState& lane = context_.led(place.lane);
    if (sink_lane_of(lane, stream, sink).writer.producer != replaces) continue;
    units.of(place.lane)
        .add(lane, ConsumerPut{Bytes{stream}, consumer, sink_cursor_text(place, writer)});
  }
  return units.submit(request, true);
}

bool LaneStreams::is_erasing(LaneId lane) const {
  if (!context_.decides(lane)) return false;
  const cluster::LaneLog& log = context_.led(lane).log();
  const cluster::LanePosition erasure = last_erasure_[lane];
  return erasure.term == log.term() && log.applied() < erasure.index &&
         erasure.index <= log.reserved();
}

bool LaneStreams::bury(LaneId lane_id, StreamRow row, std::uint64_t request) {
  const MessageRef message = row.message ? Message::decode(*row.message) : nullptr;
  // A record that is there already, where the others behind it would wait for room.
  if (!context_.room.sessions || !message || !context_.decides(lane_id)) return false;
  LaneState& lane = context_.led(lane_id);
  UnitDraft unit{context_.units};
  const StreamLane::Place place =
      reserve_position(context_, lane, dead_letter_stream, row.key, unit);
  StreamAppended body;
  body.stream = dead_letter_stream;
  body.offset = place.offset;
  body.row = std::move(row);
  body.row.sequence = place.sequence;
  body.row.message = Message::encoded_of(message);
  ++context_.counters.dead_letters;
  unit.add(lane, std::move(body), message);
  unit.request(request);
  unit.submit(true);
  return true;
}

}  // namespace naru::broker
