// broker/api/erasure/erasure_calls.hpp
//
// Runs an erasure on the shards and nodes. One that fails may have taken effect in part, and can be
// repeated.
//
// Coroutines on shard 0. Another node answers through POST /v1/internal/erasures.
#pragma once

#include "broker/api/erasure/record_search.hpp"

namespace naru::broker {

// Returns true if the device was known, or nothing on failure. Adds to `report`.
// REQUIRES: this node leads the device's lane.
awaitable<std::optional<bool>> erase_everywhere(Control* control, RecordSearch* search,
                                                ErasureReport* report);

// Completes the search. Returns the lanes of this node that have committed the erasure of their
// stream records.
awaitable<std::vector<std::uint16_t>> erase_in_led_lanes(Control* control, RecordSearch* search);

// The answer to POST /v1/internal/erasures.
struct PeerErasure {
  std::vector<std::uint16_t> lanes;
  ErasureReport report{};

  template <class Archive>
  void fields(Archive& a) {
    a(lanes, report);
  }
};

}  // namespace naru::broker
