// broker/shard/retention/stream_retention.cpp
#include "broker/shard/retention/stream_retention.hpp"

#include <algorithm>

#include "broker/session/state/lane_state.hpp"
#include "broker/sink/sink_position.hpp"

namespace naru::broker {

std::uint64_t StreamRetention::first_unsent(const LaneState& lane) const {
  const auto records = lane.streams().find(stream);
  std::uint64_t first = UINT64_MAX;
  if (records == lane.streams().end()) return first;
  for (const Bytes& sink : sinks) {
    SinkLane position{lane.lane(), records->second.first(), records->second.end()};
    read_sink_position(lane.consumer(stream, sink_cursor_name(sink)),
                       lane.consumer(stream, sink_rewind_name(sink)), position);
    first = std::min(first, start_of(position));
  }
  return first;
}

}  // namespace naru::broker
