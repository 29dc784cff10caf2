// broker/services/streams/stream_bytes.cpp
#include "broker/services/streams/stream_bytes.hpp"

#include <nlohmann/json.hpp>

#include "broker/session/state/lane_state.hpp"

namespace naru::broker {

awaitable<std::uint64_t> ask_stream_bytes(Control* control, Bytes stream, LaneSet lanes) {
  Json request{{"op", "bytes"}, {"stream", std::move(stream)}};
  const LaneReplies replies =
      co_await call_fleet(control, lanes, std::move(request), answer_bytes_call);
  std::uint64_t bytes = 0;
  for (const Json& part : replies.bodies()) bytes += part.get<std::uint64_t>();
  co_return bytes;
}

Answer answer_bytes_call(Control* control, Json request) {
  const auto add = [name = request.at("stream").get<Bytes>()](ShardCore&, LaneState& lane,
                                                              Json& sum) {
    const auto stream = lane.streams().find(name);
    if (stream == lane.streams().end()) return;
    for (const RecordSpan& span : stream->second.spans().all()) {
      if (span.size == RecordSpan::Size::exact) sum = sum.get<std::uint64_t>() + span.bytes;
    }
  };
  return visit_lanes(control, std::move(request), 0, add);
}

}  // namespace naru::broker
