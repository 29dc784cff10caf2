// broker/calls/peer_read.hpp
//
// Typed calls that read a public route of other nodes. Such a call has to_request() without an
// argument, and a Reply with the fields that its caller reads. The route serves it, so it has no
// serve() and no row of its own.
//
// Coroutines on shard 0. Include this header only from .cpp files.
#pragma once

#include "broker/calls/peer_call.hpp"

namespace naru::broker {

// Returns nothing at any failure, or after `seconds` unless that is 0.
template <class C>
awaitable<std::optional<typename C::Reply>> read_member(Control* control, std::uint16_t member,
                                                        std::uint64_t seconds = 0) {
  Call call = outgoing_call(own_call(control), C::to_request(), seconds);
  auto decoded = decode_reply<C>(co_await call_node(control, member, std::move(call.request)));
  if (!decoded) co_return std::nullopt;
  co_return std::move(*decoded);
}

// Returns the own part of each other member that leads lanes and answers.
template <class C>
awaitable<std::vector<typename C::Reply>> read_other_leaders(Control* control) {
  const OtherNodes others = co_await ask_others(control, C::to_request());
  std::vector<typename C::Reply> replies;
  for (const OtherNodes::Told& each : others.told) {
    if (auto part = decode_wire<typename C::Reply>(each.body)) replies.push_back(std::move(*part));
  }
  co_return replies;
}

}  // namespace naru::broker
