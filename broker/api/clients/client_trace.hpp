// broker/api/clients/client_trace.hpp
//
// The call that takes a step of `naru clients trace` to every node. Coroutines on shard 0.
#pragma once

#include "broker/calls/call.hpp"
#include "broker/calls/wire_fields.hpp"
#include "broker/session/context/client_traces.hpp"

namespace naru::broker {

// Its number is on the wire.
enum class TraceStep : std::uint8_t { start, read, stop };

struct StepTrace {
  struct Request {
    TraceSpec spec;
    TraceStep step = TraceStep::start;
  };
  struct Reply {
    std::vector<Json> lines;  // As the client gets them.
    std::uint64_t dropped = 0;
    NARU_WIRE_FIELDS(Reply, lines, dropped)
  };
  // Refuses if the node has too many traces.
  static awaitable<Served<Reply>> serve(Call call, Request request);

  static HttpRequest to_request(const Request& request);
  static std::optional<Request> from_request(const HttpRequest& request);
};

}  // namespace naru::broker
