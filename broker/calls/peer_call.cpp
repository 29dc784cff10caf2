// broker/calls/peer_call.cpp
#include "broker/calls/peer_call.hpp"

namespace naru::broker {

Call outgoing_call(const Call& from, HttpRequest request, std::uint64_t seconds) {
  request.abandoned = from.request.abandoned;
  if (seconds != 0)
    request.abandoned = [patience = Patience{request, seconds}] { return patience.over(); };
  return {from.control, std::move(request), from.mirror, from.services};
}

}  // namespace naru::broker
