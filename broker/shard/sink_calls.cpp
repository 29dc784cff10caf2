#include "broker/shard/sink_calls.hpp"

#include <algorithm>

#include "broker/rules/expansion.hpp"
#include "broker/rules/stream_note.hpp"
#include "broker/session/context/planted_fault.hpp"
#include "broker/session/leader/lane_streams.hpp"
#include "storage/base/invariant.hpp"

namespace naru::broker {

namespace {

// Returns the positions to store for the lanes that the sink has none in. Records that retention
// deletes from there on count as lost. A single node waits for its first record, because a store
// with rows cannot join a cluster.
std::vector<SinkClaim> starting_positions(const std::vector<SinkLane>& lanes, bool is_replicated) {
  const auto had_records = [](const SinkLane& lane) { return lane.end > 1; };
  if (!is_replicated && std::ranges::none_of(lanes, had_records)) return {};
  std::vector<SinkClaim> starts;
  for (const SinkLane& lane : lanes) {
    if (lane.next == 0)
      starts.push_back({{lane.lane, lane.first, lane.rewind}, lane.writer.producer, lane.writer});
  }
  return starts;
}

}  // namespace

SinkLook look_at_sink_lanes(ShardCore& core, const SinkIdentity& sink, bool is_replicated) {
  SinkLook look{core.lanes().streams().sink_lanes(sink.stream, sink.name), {}};
  for (SinkLane& lane : look.lanes) {
    NARU_INVARIANT(lane.first <= lane.end);
    if (core.settings().planted == PlantedFault::skip_sink_backlog && lane.next != 0)
      lane.next = lane.end;
    if (core.settings().planted == PlantedFault::skip_writer_fence) lane.writer.node = 0;
  }
  look.starts = starting_positions(look.lanes, is_replicated);
  return look;
}

bool put_sink_offsets(ShardCore& core, const SinkIdentity& sink,
                      const std::vector<SinkPlace>& offsets, std::uint64_t request) {
  return core.lanes().streams().put_offsets(sink.stream, sink.name, offsets, request);
}

bool put_sink_claims(ShardCore& core, const SinkIdentity& sink,
                     const std::vector<SinkClaim>& claims, std::uint64_t request) {
  return core.lanes().streams().put_claims(sink.stream, sink.name, claims, request);
}

SinkLetter make_sink_letter(const SinkIdentity& sink, const storage::StreamRow& row,
                            std::uint64_t read_at, const SinkCore::Bury& why) {
  const bool is_homeless = why.refusal == Refusal::homeless;
  storage::StreamRow letter = row;
  letter.note = static_cast<std::uint8_t>(is_homeless ? StreamNote::no_topic : StreamNote::refused);
  const BytesView split = split_of(static_cast<StreamNote>(row.note), row.note_text);
  letter.note_text = text_of(SinkNote{sink.name, sink.stream, split});
  if (why.parts.size() < expand(row).size()) append_part_list(letter.note_text, why.parts);
  letter.note_text.append(": ").append(why.text);
  return {why.place.lane, std::move(letter), read_at};
}

SinkHost::Burial put_sink_letter(ShardCore& core, const SinkHost& host, const SinkLetter& letter,
                                 std::uint64_t request) {
  using enum SinkHost::Burial;
  LaneStreams& streams = core.lanes().streams();
  if (streams.is_erasing(letter.lane) || host.erasure_serial() != letter.read_at) return outdated;
  return streams.bury(letter.lane, letter.row, request) ? stored : failed;
}

}  // namespace naru::broker
