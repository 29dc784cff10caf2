// broker/services/streams/stream_starts.hpp
//
// Asks the leaders of all lanes where their streams begin. Coroutines on shard 0.
#pragma once

#include "broker/calls/fleet_calls.hpp"

namespace naru::broker {

// The deletion of the records before `first` is committed.
struct FirstOffset {
  cluster::LaneId lane = 0;
  Bytes stream;
  std::uint64_t first = 0;
};

// Leaves out the lanes whose leader does not answer.
awaitable<std::vector<FirstOffset>> ask_stream_starts(Control* control);
Answer answer_starts_call(Control* control, Json request);

}  // namespace naru::broker
