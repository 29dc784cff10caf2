// broker/session/front/connection_events.hpp
//
// Reports connects and disconnects for the log, if connection_messages is on. Only connections
// that received a successful CONNACK are reported. This broker's own bridges log for themselves.
//
// No IO: the events go to ShardOutput. Called on the connection's shard.
#pragma once

#include "broker/session/front/connection.hpp"

namespace naru::broker {

void report_connected(const Connection& c, const ShardSettings& settings, ShardOutput& output);
// `reason` must be a constant: the event outlives the call.
void report_disconnected(const Connection& c, BytesView reason, const ShardSettings& settings,
                         ShardOutput& output);

}  // namespace naru::broker
