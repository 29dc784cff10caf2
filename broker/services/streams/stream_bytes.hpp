// broker/services/streams/stream_bytes.hpp
//
// Asks other nodes how much of a stream's size limit they use. Coroutines on shard 0.
#pragma once

#include "broker/calls/lane_visit.hpp"
#include "broker/calls/wire_fields.hpp"

namespace naru::broker {

struct SumStreamBytes {
  static constexpr BytesView op = "bytes";
  struct Request {
    Bytes stream;
    LaneList lanes{};
    NARU_WIRE_FIELDS(Request, stream, lanes)
  };
  using Reply = std::uint64_t;
  static awaitable<Served<Reply>> serve(Call call, Request request);
};

// Counts only exact sizes, and no lane whose leader does not answer.
awaitable<std::uint64_t> ask_stream_bytes(Control* control, Bytes stream, LaneSet lanes);

}  // namespace naru::broker
