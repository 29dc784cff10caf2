// broker/api/clients/delivery_explanation.hpp
//
// Explains whether a client would receive a publish to a topic.
//
// A coroutine on shard 0.
#pragma once

#include "broker/api/clients/client_facts.hpp"
#include "broker/calls/call.hpp"

namespace naru::broker {

// Returns {"topic", "receives", "reasons"}. `receives` is true if a QoS 1 publish would be sent to
// the client or queued for it.
awaitable<Json> explain_delivery(Control* control, ClientFacts client, Bytes topic);

// Checks the ACLs for it, on the node of the client's connection.
Answer answer_denial_call(Control* control, Json call);

}  // namespace naru::broker
