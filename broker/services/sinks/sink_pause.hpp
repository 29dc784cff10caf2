// broker/services/sinks/sink_pause.hpp
//
// StoreSinkPause writes the record that keeps a sink paused, or resumed, on every node.
//
// Served on shard 0 of the node that leads the record set.
#pragma once

#include "broker/calls/call.hpp"
#include "broker/calls/wire_fields.hpp"

namespace naru::broker {

struct StoreSinkPause {
  // The request's JSON is the record, and so a stored format.
  struct Request {
    Bytes sink;  // In the path.
    bool paused = false;
    WallMillis at = 0;
    NARU_WIRE_FIELDS(Request, paused, at)
  };
  struct Reply {
    std::optional<std::vector<std::uint16_t>> missing;  // The nodes that have not confirmed it.
    NARU_WIRE_FIELDS(Reply, missing)
  };

  static HttpRequest to_request(const Request& pause);
  static std::optional<Request> from_request(const HttpRequest& request);
  static awaitable<Served<Reply>> serve(Call call, Request pause);
};

}  // namespace naru::broker
