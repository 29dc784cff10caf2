// broker/services/commands/device_calls.hpp
//
// Calls that send each leader its own devices. Such a call has Request::devices, which the caller
// leaves empty, and Reply::outcomes with one element for each of those devices.
//
// Coroutines on shard 0. The ids must outlive the call. Include this header only from .cpp files.
#pragma once

#include <span>

#include "broker/calls/peer_call.hpp"
#include "cluster/lanes/lane_id.hpp"

namespace naru::broker {

// Returns the places of the ids that are in these lanes.
inline std::vector<std::size_t> places_in(std::span<const Bytes> ids, const LaneSet& lanes) {
  std::vector<std::size_t> places;
  for (std::size_t place = 0; place < ids.size(); ++place) {
    if (lanes[cluster::lane_of(ids[place])]) places.push_back(place);
  }
  return places;
}

template <class C>
awaitable<LeaderReplies<typename C::Reply>> call_device_leaders(Control* control,
                                                                std::span<const Bytes> ids,
                                                                typename C::Request request) {
  LaneSet lanes;
  for (const Bytes& id : ids) lanes.set(cluster::lane_of(id));
  NarrowRequest<C> add_devices = [ids](typename C::Request& own, const LaneSet& led) {
    for (const std::size_t place : places_in(ids, led)) own.devices.push_back(ids[place]);
  };
  return call_leaders<C>(own_call(control), lanes, std::move(request), std::move(add_devices));
}

// Returns the outcomes in the order of the ids, or nothing if a leader has not answered.
template <class C, class Outcomes = decltype(C::Reply::outcomes)>
awaitable<std::optional<Outcomes>> call_for_devices(Control* control, std::span<const Bytes> ids,
                                                    typename C::Request request) {
  auto replies = co_await call_device_leaders<C>(control, ids, std::move(request));
  if (replies.gaps.lanes.any()) co_return std::nullopt;
  Outcomes outcomes(ids.size());
  for (auto& part : replies.parts) {
    const std::vector<std::size_t> places = places_in(ids, part.lanes);
    if (part.reply.outcomes.size() != places.size()) co_return std::nullopt;
    for (std::size_t i = 0; i < places.size(); ++i)
      outcomes[places[i]] = std::move(part.reply.outcomes[i]);
  }
  co_return outcomes;
}

}  // namespace naru::broker
