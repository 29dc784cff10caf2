// broker/calls/all_nodes.hpp
//
// Reaches the other nodes about what belongs to a node, such as a rule's switch. For data in
// lanes, see lane_calls.hpp.
//
// Edge: coroutines on shard 0. Bounded by one answer of each node at a time.
#pragma once

#include <vector>

#include "broker/calls/call.hpp"
#include "broker/net/http/reply.hpp"

namespace naru::broker {

struct OtherNodes {
  struct Told {
    std::uint16_t node = 0;
    Bytes body;  // Of a response with status 200.
  };
  std::vector<Told> told;
  std::vector<std::uint16_t> silent;  // Their answer is needed, and was not status 200.
};
enum class Audience : std::uint8_t {
  // The members that lead lanes, each for its own part (local=true). In a replicated cluster, a
  // POST also reaches the other members, which may refuse it without being `silent`.
  lane_leaders,
  every_member,  // Also a member without lanes, which can have connections.
};
// Sends the request to the other members, one after another. A single node asks nobody.
awaitable<OtherNodes> ask_others(Control* control, HttpRequest request,
                                 Audience audience = Audience::lane_leaders);

// Waits until Control::replication() reflects everything that happened before the call.
awaitable<void> await_fresh_status(Control* control);

// Returns the response of another node, or status 503 if it is unreachable. The error is then the
// member's label followed by `failure`, which is a constant.
awaitable<HttpResponse> call_node(Control* control, std::uint16_t node, HttpRequest request,
                                  const char* failure = " is unreachable; see naru nodes");

}  // namespace naru::broker
