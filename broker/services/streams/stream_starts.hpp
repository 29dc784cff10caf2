// broker/services/streams/stream_starts.hpp
//
// Asks the leaders of all lanes where their streams begin. Coroutines on shard 0.
#pragma once

#include <tuple>

#include "broker/calls/lane_visit.hpp"
#include "broker/calls/wire_fields.hpp"

namespace naru::broker {

// A lane, a stream, and the offset before which the deletion of the records is committed.
using FirstOffset = std::tuple<cluster::LaneId, Bytes, std::uint64_t>;

struct ListStreamStarts {
  static constexpr BytesView op = "starts";
  struct Request {
    LaneList lanes;
    NARU_WIRE_FIELDS(Request, lanes)
  };
  using Reply = std::vector<FirstOffset>;
  static awaitable<Served<Reply>> serve(Call call, Request request);
};

// Leaves out the lanes whose leader does not answer.
awaitable<std::vector<FirstOffset>> ask_stream_starts(Control* control);

}  // namespace naru::broker
