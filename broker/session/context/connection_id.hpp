// broker/session/context/connection_id.hpp
//
// The id of a connection: its place, the run of its node, and a number. No later run gives it to
// another client, so what is on its way to a connection that went with its node reaches nobody.
//
// Sans-IO; pure. Any thread.
#pragma once

#include "broker/session/context/shard_settings.hpp"
#include "broker/session/hop/hop_values.hpp"

namespace naru::broker {

// number: rises by one with each connection of the shard.
inline ConnectionId connection_id(const ShardSettings& settings, std::uint64_t number) {
  constexpr std::uint64_t runs = 0xffff, numbers = 0xffffffff;
  return ConnectionId{settings.place()} << 48 | (settings.incarnation & runs) << 32 |
         (number & numbers);
}

}  // namespace naru::broker
