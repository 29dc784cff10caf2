// broker/api/call/memory_check.hpp
//
// Applies memory_limit to the routes that store something which stays in memory.
//
// Used on shard 0.
#pragma once

#include "broker/calls/call.hpp"
#include "broker/calls/control.hpp"

namespace naru::broker {

// Returns a refusal while this node is above memory_limit. `subject` names what would be stored.
inline std::optional<HttpResponse> refuse_without_memory(const Control& control,
                                                         BytesView subject) {
  if (!control.facts().memory_is_high) return std::nullopt;
  return refuse(507, "memory_limit is reached, so " + Bytes{subject} +
                         " cannot be stored; see naru status, then try again");
}

}  // namespace naru::broker
