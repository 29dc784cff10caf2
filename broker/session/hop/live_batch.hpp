// broker/session/hop/live_batch.hpp
//
// Publishes on their way to connections of another shard, for whom nobody stores them: one behind
// the other in one run of bytes, each with whom it is for. A Message for each would be made by one
// thread and freed by the other.
//
// Sans-IO; pure. Any thread. Bounded by what one turn of a shard takes in.
#pragma once

#include "broker/session/hop/hop.hpp"
#include "broker/session/hop/live_sink.hpp"

namespace naru::broker {

// Into the hop::PublishLive that `hops` end with, or a new one. REQUIRES: all deliveries are to
// connections.
void pack_live(const storage::MessageView& view, const std::vector<Delivery>& to,
               std::vector<Hop>& hops);

// Gives each to its connections, in order. Ends where the bytes are none of pack_live().
void unpack_live(BytesView packed, LiveSink& connections);

}  // namespace naru::broker
