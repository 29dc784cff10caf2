// broker/session/erasure/message_erasure.cpp
#include "broker/session/erasure/message_erasure.hpp"

#include <algorithm>

#include "broker/erasure/lane_erasures.hpp"
#include "broker/session/leader/lane_parts.hpp"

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

// A gateway retains messages for other devices, so the topic must name the sender too.
bool is_erased_retained(const storage::ErasureScope& scope, const storage::MessageView& message) {
  if (message.sender != scope.device || !scope.contains(message.stamp.received_at)) return false;
  const auto as_levels = [](BytesView text) { return Bytes{'/'}.append(text) + '/'; };
  return scope.any_key || as_levels(message.topic).find(as_levels(scope.device)) != Bytes::npos;
}

}  // namespace

std::vector<LaneId> erase_stream_records(LaneShard& lanes, const storage::ErasureScope& scope,
                                         const std::vector<storage::ErasedStream>& late,
                                         std::uint64_t request) {
  std::vector<LaneId> led;
  LaneDrafts units{lanes.context().units};
  lanes.each_lane([&](LaneState& lane) {
    if (!lanes.context().decides(lane.lane())) return;
    UnitDraft& unit = units.of(lane.lane());
    drop_paced_parts(lane, lanes.streams().paces(), scope, unit);
    storage::StreamsErased record{lane.log().next().packed(), scope};
    for (const auto& [name, stream] : lane.streams()) {
      if (stream.reserved_end() == 1) continue;
      record.streams.push_back({name, stream.reserved_end()});
      const auto found = std::ranges::find(late, name, &storage::ErasedStream::name);
      if (found != late.end() && lane.lane() == cluster::lane_of(scope.device))
        record.streams.back().offsets = found->offsets;
    }
    lanes.streams().on_erasure(lane);
    unit.add(lane, std::move(record));
    led.push_back(lane.lane());
  });
  units.submit(request, true);
  return led;
}

std::vector<Bytes> find_erased_topics(const LaneShard& lanes, const storage::ErasureScope& scope,
                                      Bytes& after) {
  constexpr std::size_t scanned_max = 10'000, found_max = 1'000;
  std::vector<Bytes> topics;
  std::size_t scanned = 0;
  lanes.retained().each_behind(
      std::exchange(after, {}), [&](const Bytes& topic, const RetainedMessage& retained) {
        if (retained.message && is_erased_retained(scope, retained.message->view()))
          topics.push_back(topic);
        if (++scanned == scanned_max || topics.size() == found_max) after = topic;
        return after.empty();
      });
  return topics;
}

}  // namespace naru::broker
