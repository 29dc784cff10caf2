// broker/services/streams/stream_starts.cpp
#include "broker/services/streams/stream_starts.hpp"

#include "broker/calls/peer_call.hpp"
#include "broker/session/state/lane_state.hpp"

namespace naru::broker {

awaitable<std::vector<FirstOffset>> ask_stream_starts(Control* control) {
  const LaneSet lanes = ~LaneSet{};
  const ListStreamStarts::Request request{};
  const auto replies = co_await call_leaders<ListStreamStarts>(own_call(control), lanes, request);
  std::vector<FirstOffset> starts;
  for (const auto& part : replies.parts)
    starts.insert(starts.end(), part.reply.begin(), part.reply.end());
  co_return starts;
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): the signature of a call.
awaitable<Served<ListStreamStarts::Reply>> ListStreamStarts::serve(Call call, Request request) {
  const auto add = [](ShardCore&, LaneState& lane, Reply& starts) {
    for (const auto& [name, stream] : lane.streams()) {
      if (stream.first() > 1) starts.emplace_back(lane.lane(), name, stream.first());
    }
  };
  return visit_lanes<Reply>(call.control, std::move(request.lanes), add);
}

}  // namespace naru::broker
