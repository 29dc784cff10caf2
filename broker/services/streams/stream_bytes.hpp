// broker/services/streams/stream_bytes.hpp
//
// Asks other nodes how much of a stream's size limit they use. Coroutines on shard 0.
#pragma once

#include "broker/calls/fleet_calls.hpp"

namespace naru::broker {

// Counts only exact sizes, and no lane whose leader does not answer.
awaitable<std::uint64_t> ask_stream_bytes(Control* control, Bytes stream, LaneSet lanes);
Answer answer_bytes_call(Control* control, Json request);

}  // namespace naru::broker
