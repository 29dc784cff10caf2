// broker/api/call/all_nodes.hpp
//
// Reaches the other nodes about what belongs to a node, such as a rule's switch. For data in
// lanes, see lane_calls.hpp.
//
// Edge: coroutines on shard 0. Bounded by one answer of each node at a time.
#pragma once

#include <vector>

#include "broker/api/call/call.hpp"
#include "broker/net/http/reply.hpp"

namespace naru::broker {

struct OtherNodes {
  struct Told {
    std::uint16_t node = 0;
    Bytes body;  // Of a response with status 200.
  };
  std::vector<Told> told;
  std::vector<std::uint16_t> silent;  // They are home to lanes, and did not answer.
};
// method: GET, POST or DELETE; target: as in a request line. On a node without a cluster nobody is
// asked.
awaitable<OtherNodes> ask_others(Control* control, Bytes target, const char* method = "GET");

// Sends the request to every other member, also to one without lanes, which can have connections.
// A member that does not respond with status 200 is `silent`.
awaitable<OtherNodes> call_every_member(Control* control, HttpRequest request);

// Waits until Control::replication() reflects everything that happened before the call.
awaitable<void> await_fresh_status(Control* control);

// Returns the response of another node, or status 503 if it is unreachable. The error is then the
// member's label followed by `failure`, which is a constant.
awaitable<HttpResponse> call_node(Control* control, std::uint16_t node, HttpRequest request,
                                  const char* failure = " is unreachable; see naru nodes");
// Returns the object that another node answers a GET with, or an empty one at any failure.
awaitable<Json> get_from_node(Control* control, std::uint16_t node, Bytes target);

}  // namespace naru::broker
