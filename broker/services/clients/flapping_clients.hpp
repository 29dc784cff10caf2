// broker/services/clients/flapping_clients.hpp
//
// Finds and describes the clients that reconnect all the time. See ReconnectTracker for the rule.
//
// Used on shard 0.
#pragma once

#include <string>
#include <vector>

#include "broker/calls/control.hpp"
#include "broker/session/leader/reconnect_tracker.hpp"

namespace naru::broker {

// Returns those of the lanes that this node leads, the one with the most connects first.
awaitable<std::vector<FlappingClient>> ask_flapping(Control* control);
// Returns the fault and its probable cause, as words that follow the client's name.
std::string describe_flapping(const FlappingClient& client);

}  // namespace naru::broker
