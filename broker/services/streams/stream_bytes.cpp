// broker/services/streams/stream_bytes.cpp
#include "broker/services/streams/stream_bytes.hpp"

#include "broker/calls/peer_call.hpp"
#include "broker/session/state/lane_state.hpp"

namespace naru::broker {

awaitable<std::uint64_t> ask_stream_bytes(Control* control, Bytes stream, LaneSet lanes) {
  SumStreamBytes::Request request{std::move(stream)};
  const auto replies =
      co_await call_leaders<SumStreamBytes>(own_call(control), lanes, std::move(request));
  std::uint64_t bytes = 0;
  for (const auto& part : replies.parts) bytes += part.reply;
  co_return bytes;
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): the signature of a call.
awaitable<Served<SumStreamBytes::Reply>> SumStreamBytes::serve(Call call, Request request) {
  const auto add = [name = std::move(request.stream)](ShardCore&, LaneState& lane, Reply& sum) {
    const auto stream = lane.streams().find(name);
    if (stream == lane.streams().end()) return;
    for (const RecordSpan& span : stream->second.spans().all()) {
      if (span.size == RecordSpan::Size::exact) sum += span.bytes;
    }
  };
  return visit_lanes<Reply>(call.control, std::move(request.lanes), add);
}

}  // namespace naru::broker
