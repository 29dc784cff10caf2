// broker/api/streams/unread_letters.hpp
//
// Finds the dead letters that nobody has looked at: those that no consumer of the stream has
// passed. A redrive and a clear are consumers too. Positions are stored, so the count survives a
// restart, and includes the dead letters that have expired.
//
// Coroutines on shard 0. Bounded by one piece of the list of consumers.
#pragma once

#include "broker/calls/call.hpp"
#include "broker/sink/sink_facts.hpp"

namespace naru::broker {

// Returns the warning for the status, or an empty string. Asks the leaders of all lanes.
awaitable<std::string> ask_unread_letters(Call call, std::vector<SinkFacts> sinks);

// Takes the response of a request that has cleared a stream. If that is the stream of the dead
// letters, stores that the deleted ones need no reader. Returns the response for the client.
Answer mark_cleared_letters(Call call, HttpResponse cleared);

}  // namespace naru::broker
