// broker/calls/peer_call.hpp
//
// Typed calls between nodes. A call is declared once, and has one row in api/peer_calls.cpp:
//
//   struct CountBanned {
//     static constexpr BytesView op = "ban_count";
//     struct Request { ... NARU_WIRE_FIELDS(Request, kind, value) };
//     struct Reply { ... NARU_WIRE_FIELDS(Reply, connections) };
//     static awaitable<Served<Reply>> serve(Call call, Request request);
//   };
//
// The functions below choose the nodes, encode, run serve() on this node, keep the deadline, and
// name the nodes that have not answered. A call that a released node lacks needs a Feature.
//
// A call that was released with a route of its own has no `op`. It has to_request() and
// from_request() instead, and a row in api/route_table.cpp. If its response is not the JSON of
// Reply with status 200, it also has to_response() and from_response().
//
// Coroutines on shard 0. Include this header only from .cpp files.
#pragma once

#include "broker/calls/all_nodes.hpp"
#include "broker/calls/lane_calls.hpp"
#include "broker/calls/wire_json.hpp"

namespace naru::broker {

// ---- the wire

inline constexpr BytesView peer_call_path = "/v1/internal/fleet";

template <class C>
HttpRequest encode_request(const typename C::Request& request) {
  if constexpr (requires { C::to_request(request); }) {
    return C::to_request(request);
  } else {
    Json body = request;
    body["op"] = C::op;
    return make_request("POST", Bytes{peer_call_path}, dump(body));
  }
}

template <class C>
std::optional<typename C::Request> decode_request(const HttpRequest& request) {
  if constexpr (requires { C::from_request(request); }) {
    return C::from_request(request);
  } else {
    return decode_wire<typename C::Request>(request.body);
  }
}

template <class C>
HttpResponse encode_reply(Served<typename C::Reply> served) {
  if (!served) return std::move(served.error());
  if constexpr (requires { C::to_response(*served); }) {
    return C::to_response(*served);
  } else {
    return reply(Json(*served));
  }
}

template <class C>
Served<typename C::Reply> decode_reply(HttpResponse response) {
  if (response.status >= 300) return std::unexpected{std::move(response)};
  std::optional<typename C::Reply> decoded;
  if constexpr (requires { C::from_response(response); }) {
    decoded = C::from_response(response);
  } else {
    decoded = decode_wire<typename C::Reply>(response.body);
  }
  if (!decoded) return std::unexpected{refuse(503, "the reply of another node is malformed")};
  return std::move(*decoded);
}

// The receiving side, with the signature of a route.
template <class C>
Answer answer_call(Call call) {
  std::optional<typename C::Request> request = decode_request<C>(call.request);
  if (!request) co_return refuse(400, "the request of another node is malformed");
  co_return encode_reply<C>(co_await C::serve(std::move(call), std::move(*request)));
}

// Returns `from` with the request in place of its own. It is abandoned together with `from`, and
// after `seconds` unless that is 0.
Call outgoing_call(const Call& from, HttpRequest request, std::uint64_t seconds);

// ---- calls to nodes

// `member` is 0 for this node. An unreachable member gives a refusal with status 503.
template <class C>
awaitable<Served<typename C::Reply>> call_member(Call from, std::uint16_t member,
                                                 typename C::Request request,
                                                 std::uint64_t seconds = 0) {
  if (member == 0) co_return co_await C::serve(std::move(from), std::move(request));
  Call call = outgoing_call(from, encode_request<C>(request), seconds);
  co_return decode_reply<C>(co_await call_node(call.control, member, std::move(call.request)));
}

template <class Reply>
struct MemberReplies {
  std::vector<Reply> replies;
  std::vector<std::uint16_t> silent;  // Unreachable, too late, or refusing.
};

// Calls every other member, one after another. `seconds` is the time for all of them.
template <class C>
awaitable<MemberReplies<typename C::Reply>> call_other_members(Call from,
                                                               typename C::Request request,
                                                               std::uint64_t seconds) {
  Call call = outgoing_call(from, encode_request<C>(request), seconds);
  OtherNodes others =
      co_await ask_others(call.control, std::move(call.request), Audience::every_member);
  MemberReplies<typename C::Reply> all{{}, std::move(others.silent)};
  for (OtherNodes::Told& each : others.told) {
    auto decoded = decode_reply<C>({200, std::move(each.body), {}});
    decoded ? all.replies.push_back(std::move(*decoded)) : all.silent.push_back(each.node);
  }
  co_return all;
}

// Calls this node and then the others. This node's reply is the first, and its refusal ends the
// call.
template <class C>
awaitable<Served<MemberReplies<typename C::Reply>>> call_members(Call from,
                                                                 typename C::Request request,
                                                                 std::uint64_t seconds) {
  Served<typename C::Reply> own = co_await C::serve(from, request);
  if (!own) co_return std::unexpected{std::move(own.error())};
  auto all = co_await call_other_members<C>(std::move(from), std::move(request), seconds);
  all.replies.insert(all.replies.begin(), std::move(*own));
  co_return all;
}

// ---- calls to lanes

template <class Reply>
struct LeaderReplies {
  struct Part {
    LaneSet lanes;  // No other part has one of them.
    Reply reply;
  };
  std::vector<Part> parts;
  LaneGaps gaps;
};

// A malformed part counts as missing.
template <class C>
LeaderReplies<typename C::Reply> decode_replies(LaneReplies replies) {
  LeaderReplies<typename C::Reply> all{{}, std::move(replies.gaps)};
  for (LaneReplies::Part& part : replies.parts) {
    if (auto decoded = decode_reply<C>({200, std::move(part.body), {}})) {
      all.parts.push_back({part.lanes, std::move(*decoded)});
    } else {
      all.gaps.lanes |= part.lanes;
      if (part.node != 0) all.gaps.nodes.insert(part.node);
    }
  }
  return all;
}

template <class C>
using NarrowRequest = std::function<void(typename C::Request&, const LaneSet&)>;

inline constexpr std::uint64_t leader_call_seconds = 10;

// Calls the leader of each lane, and waits for a lane that is changing its leader. Repeating the
// call must be harmless. Each leader gets its lanes in Request::lanes, and serve() must refuse
// unless this node leads them, as visit_lanes() does. `narrow` can leave out what a leader does
// not need.
template <class C>
awaitable<LeaderReplies<typename C::Reply>> call_leaders(Call from, LaneSet lanes,
                                                         typename C::Request request,
                                                         NarrowRequest<C> narrow = nullptr) {
  LaneCall wanted{.call = from.derive("POST", Bytes{peer_call_path}),
                  .serve = answer_call<C>,
                  .lanes = lanes,
                  .peer_seconds = leader_call_seconds};
  wanted.body_for = [&request, &narrow](const LaneSet& led) {
    typename C::Request own = request;
    own.lanes = lanes_in(led);
    if (narrow) narrow(own, led);
    return encode_request<C>(own).body;
  };
  co_return decode_replies<C>(co_await call_lanes(std::move(wanted)));
}

// Returns nothing if the lane's leader has not answered.
template <class C>
awaitable<std::optional<typename C::Reply>> call_leader(Call from, std::size_t lane,
                                                        typename C::Request request) {
  const LaneSet lanes = LaneSet{}.set(lane);
  auto all = co_await call_leaders<C>(std::move(from), lanes, std::move(request));
  if (all.parts.empty()) co_return std::nullopt;
  co_return std::move(all.parts.front().reply);
}

// Calls the leader of the key's lane, and returns its refusal too. The call is not repeated once
// it may have run.
template <class C>
awaitable<Served<typename C::Reply>> call_owner(Call from, Bytes key, typename C::Request request,
                                                std::uint64_t seconds = 0) {
  Call call = outgoing_call(from, encode_request<C>(request), seconds);
  co_return decode_reply<C>(co_await call_lane(std::move(call), std::move(key), answer_call<C>));
}

}  // namespace naru::broker
