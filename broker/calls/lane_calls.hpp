// broker/calls/lane_calls.hpp
//
// The way for a route to reach lanes. A call runs a handler for the lanes that this node
// leads, and sends its request to the leaders of the others. A reply counts for a lane only if its
// node led that lane throughout. A lane that is changing its leader is waited for, for
// leader_wait_seconds.
//
// Coroutines on shard 0. Bounded by one reply of each node in each round.
#pragma once

#include "broker/calls/call.hpp"
#include "broker/calls/control.hpp"

namespace naru::broker {

inline constexpr std::uint64_t leader_wait_seconds = 4;  // An election takes up to two.

std::vector<cluster::LaneId> lanes_in(const LaneSet& lanes);

// Returns the leader's response, or status 503. Only a GET is repeated after it may have run.
Answer call_lane(Call call, Bytes key, Serve serve);

struct LaneCall {
  Call call;
  Serve serve;  // Gets the request with local=true. Repeating it must be harmless.
  // Set if a reply mixes its lanes, as a sum does. All replies then come from one round.
  bool is_snapshot = false;
  LaneSet lanes = ~LaneSet{};
  // If set, makes the body for a leader's lanes. The handler then checks that it leads them.
  std::function<Bytes(const LaneSet&)> body_for = nullptr;
  std::uint64_t peer_seconds = 20;
};

// What an answer lacks.
struct LaneGaps {
  LaneSet lanes;
  std::set<std::uint16_t> nodes;  // That gave no part. Empty if no lane is missing.

  // Adds the fields `missing` and `missing_lanes`, unless no lane is missing.
  void add_to(Json& body) const;
  // Returns true if `missing` cannot name the gap, so that clients could take a 200 for complete.
  bool must_refuse() const { return lanes.any() && nodes.empty(); }
  Error error() const;
};

struct LaneReplies {
  struct Part {
    std::uint16_t node = 0;  // 0 for this node.
    LaneSet lanes;           // No other part has one of them.
    Bytes body;

    Json json() const;  // Null if the body is not JSON, so that at() fails the request.
  };
  std::vector<Part> parts;
  LaneGaps gaps;
  std::optional<HttpResponse> refusal;  // By this node's handler, which ends the call.

  std::vector<Json> bodies() const;
};

awaitable<LaneReplies> call_lanes(LaneCall wanted);

// Joins the bodies of a snapshot, of which there is at least one.
using Merge = Json (*)(const std::vector<Json>& parts, const Query& query);
Answer answer_from_all_lanes(Call call, Serve serve, Merge merge);

// Runs the handler. If a peer's call_lanes() has sent the request, the response names its lanes.
Answer serve_own_lanes(Call call, Serve serve);

}  // namespace naru::broker
