// broker/api/clients/delivery_explanation.hpp
//
// Explains whether a client would receive a publish to a topic.
//
// A coroutine on shard 0.
#pragma once

#include "broker/api/clients/client_facts.hpp"
#include "broker/calls/call.hpp"
#include "broker/calls/wire_fields.hpp"

namespace naru::broker {

// Returns {"topic", "receives", "reasons"}. `receives` is true if a QoS 1 publish would be sent to
// the client or queued for it.
awaitable<Json> explain_delivery(Control* control, ClientFacts client, Bytes topic);

// Checks the ACLs for it. Refuses with 404 unless the client is connected to the called node.
struct FindReadDenial {
  static constexpr BytesView op = "denial";
  struct Request {
    Bytes client_id, topic;
    NARU_WIRE_FIELDS(Request, client_id, topic)
  };
  struct Reply {
    Bytes denial;  // Empty if the client may read the topic.
    NARU_WIRE_FIELDS(Reply, denial)
  };
  static awaitable<Served<Reply>> serve(Call call, Request request);
};

}  // namespace naru::broker
