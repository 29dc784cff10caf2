// broker/api/peer_calls.hpp
//
// The table of the calls that other nodes send with an `op`; see broker/calls/peer_call.hpp.
#pragma once

#include "broker/calls/call.hpp"

namespace naru::broker {

// POST /v1/internal/fleet. Refuses an unknown op with 400.
Answer answer_peer_call(Call call);

}  // namespace naru::broker
