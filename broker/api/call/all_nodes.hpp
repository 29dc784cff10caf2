// broker/api/call/all_nodes.hpp
//
// A list is about the whole cluster, whichever node is asked: the others are asked for their parts,
// with `local=true` in the query, and the parts are put together.
//
// Edge: coroutines on shard 0. Bounded by one answer of each node at a time.
#pragma once

#include <vector>

#include "broker/net/http/reply.hpp"

namespace naru::broker {

// Whether only what this node itself has is wanted.
bool is_local(const HttpRequest& request);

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

// Returns the body of the response. Returns nothing unless the node responds in time with status
// 200.
awaitable<std::optional<Bytes>> post_to_peer(Control* control, std::uint16_t node, Bytes target,
                                             Bytes body, std::uint64_t seconds);

// Waits until Control::replication() reflects everything that happened before the call.
awaitable<void> await_fresh_status(Control* control);

// The parts as one list. Each is a page in order of client ids, and `next` its last one where it
// has more; the page they make together has so many clients at most.
using Merge = Json (*)(const std::vector<Json>& parts, const Query& query);
Json merge_clients(const std::vector<Json>& parts, const Query& query);
Json merge_subscriptions(const std::vector<Json>& parts, const Query& query);
Json merge_streams(const std::vector<Json>& parts, const Query& query);
Json merge_rules(const std::vector<Json>& parts, const Query& query);
Json merge_held_commands(const std::vector<Json>& parts, const Query& query);
// Counts add up; of states the worst is told, with its reason.
Json merge_sinks(const std::vector<Json>& parts, const Query& query);

// A response of this node as all of them would give it; "missing" names who did not answer.
awaitable<HttpResponse> complete(Control* control, Bytes target, Query query, Merge merge,
                                 HttpResponse own);

}  // namespace naru::broker
