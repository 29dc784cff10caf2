// broker/services/backup/decision_notes.hpp
//
// Notes an erasure or a cancellation in the record set, where it survives a failover until the
// DecisionShipper has written it to the destination.
//
// Coroutines on shard 0 of any node.
#pragma once

#include "broker/backup/decision.hpp"
#include "broker/calls/call.hpp"
#include "broker/calls/wire_fields.hpp"

namespace naru::broker {

// Call it after the decision has taken effect; it sets Decision::at. Returns false, and logs that,
// if a restore could undo the decision although this node has a shipper.
awaitable<bool> note_decision(Call call, Decision decision);

// Needs feature::noted_decisions.
struct StoreDecision {
  static constexpr BytesView op = "decision";
  struct Request {
    Bytes name, value;
    NARU_WIRE_FIELDS(Request, name, value)
  };
  struct Reply {
    NARU_WIRE_FIELDS(Reply)
  };
  static awaitable<Served<Reply>> serve(Call call, Request request);
};

}  // namespace naru::broker
