// broker/fleet/erasure/message_erasure.cpp
#include "broker/fleet/erasure/message_erasure.hpp"

#include <algorithm>

#include "broker/fleet/erasure/erasure_matcher.hpp"
#include "broker/fleet/erasure/lane_erasures.hpp"
#include "broker/session/context/planted_fault.hpp"
#include "broker/session/leader/lane_parts.hpp"
#include "storage/base/invariant.hpp"

namespace naru::broker {
namespace {

void drop_paced_parts(LaneState& lane, LanePaces& paces, const storage::ErasureScope& scope,
                      UnitDraft& unit) {
  for (auto& [name, pace] : lane.paces()) {
    const BytesView stream = BytesView{name}.substr(0, name.find('\0'));
    const BytesView key = BytesView{name}.substr(stream.size() + 1);
    storage::MessageView message;
    if (!pace.reserved || !storage::decode_message(*pace.reserved->message, message) ||
        !is_of_device(scope, key, message) || !scope.contains(message.stamp.received_at))
      continue;
    pace.reserved->next = pace.reserved->parts;
    paces.let_out(lane, stream, key, unit);
  }
}

void add_stream_erasures(LaneState& lane, LaneStreams& lane_streams,
                         const storage::ErasureScope& scope,
                         const NamedRecords::mapped_type& owners, UnitDraft& unit) {
  storage::StreamsErased own{0, scope};
  for (const auto& [name, stream] : lane.streams()) {
    if (stream.reserved_end() != 1) own.streams.push_back({name, stream.reserved_end()});
  }
  for (const auto& [owner, streams] : owners) {
    for (const storage::ErasedStream& each : streams)
      NARU_INVARIANT(std::ranges::is_sorted(each.offsets));  // LaneErasures searches them.
    if (owner != scope.device) {  // An empty range of time covers nothing but the offsets.
      lane_streams.on_erasure(lane);
      unit.add(lane, storage::StreamsErased{lane.log().next().packed(), {owner, 1, 0}, streams});
      continue;
    }
    for (const storage::ErasedStream& each : streams) {
      const auto found = std::ranges::find(own.streams, each.name, &storage::ErasedStream::name);
      if (found != own.streams.end()) found->offsets = each.offsets;
    }
  }
  lane_streams.on_erasure(lane);
  own.id = lane.log().next().packed();
  NARU_INVARIANT(own.id != 0);  // ErasureIndex ignores that id.
  unit.add(lane, std::move(own));
}

}  // namespace

std::vector<LaneId> erase_stream_records(LaneShard& lanes, const storage::ErasureScope& scope,
                                         const NamedRecords& named, std::uint64_t request) {
  std::vector<LaneId> led;
  LaneDrafts units{lanes.context().units};
  lanes.each_lane([&](LaneState& lane) {
    const auto owners = named.find(lane.lane());
    if (!lanes.context().decides(lane.lane()) || owners == named.end()) return;
    UnitDraft& unit = units.of(lane.lane());
    drop_paced_parts(lane, lanes.streams().paces(), scope, unit);
    static const NamedRecords::mapped_type none;
    const bool spares = lanes.context().settings.planted == PlantedFault::spare_late_uploads;
    add_stream_erasures(lane, lanes.streams(), scope, spares ? none : owners->second, unit);
    led.push_back(lane.lane());
  });
  units.submit(request, true);
  return led;
}

std::vector<Bytes> find_erased_topics(LaneShard& lanes, const storage::ErasureScope& scope,
                                      Bytes& after, ErasureReport& report) {
  // A rule may have to parse each payload.
  constexpr std::size_t scanned_max = 1'000, scanned_bytes_max = std::size_t{1} << 20;
  ErasureMatcher matcher{scope, lanes.context().settings.rules};
  std::vector<Bytes> topics;
  std::size_t scanned = 0, bytes = 0;
  lanes.retained().each_behind(
      std::exchange(after, {}), [&](const Bytes& topic, const RetainedMessage& retained) {
        if (retained.message) {
          const ErasureMatch match = matcher.match_retained(retained.message);
          if (match == ErasureMatch::covered) topics.push_back(topic);
          if (match == ErasureMatch::doubtful)
            report.name(ErasureItem::left_retained_messages, topic);
          bytes += retained.message->encoded().size();
        }
        if (++scanned == scanned_max || bytes > scanned_bytes_max) after = topic;
        return after.empty();
      });
  report.count(ErasureItem::retained_messages, topics.size());
  return topics;
}

}  // namespace naru::broker
