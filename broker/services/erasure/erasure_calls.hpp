// broker/services/erasure/erasure_calls.hpp
//
// Runs an erasure on the shards and nodes. One that fails may have taken effect in part, and can be
// repeated.
//
// Coroutines on shard 0.
#pragma once

#include "broker/calls/call.hpp"
#include "broker/services/erasure/record_search.hpp"

namespace naru::broker {

// Returns true if the device was known, or nothing on failure. Adds to `report`.
// REQUIRES: this node leads the device's lane.
awaitable<std::optional<bool>> erase_everywhere(Control* control, RecordSearch* search,
                                                ErasureReport* report);

// Completes the search. Returns the lanes of this node that have committed the erasure of their
// stream records.
awaitable<std::vector<std::uint16_t>> erase_in_led_lanes(Control* control, RecordSearch* search);

// Runs erase_in_led_lanes() on a leader. Both bodies are binary.
struct EraseRecords {
  using Request = storage::ErasureScope;
  struct Reply {
    std::vector<std::uint16_t> lanes;
    ErasureReport report{};

    template <class Archive>
    void fields(Archive& a) {
      a(lanes, report);
    }
  };
  static awaitable<Served<Reply>> serve(Call call, Request scope);

  static HttpRequest to_request(const Request& scope);
  static std::optional<Request> from_request(const HttpRequest& request);
  static HttpResponse to_response(const Reply& erased);
  static std::optional<Reply> from_response(const HttpResponse& response);
};

}  // namespace naru::broker
