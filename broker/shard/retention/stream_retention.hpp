// broker/shard/retention/stream_retention.hpp
//
// StreamRetention says which records of a stream may be deleted.
//
// A value; no IO.
#pragma once

#include <vector>

#include "storage/base/bytes.hpp"
#include "storage/base/clock.hpp"

namespace naru::broker {

class LaneState;

struct StreamRetention {
  // Returns the first offset that a sink has not committed, or UINT64_MAX without a sink.
  std::uint64_t first_unsent(const LaneState& lane) const;
  // Returns the offset from which records are kept whatever their age, or UINT64_MAX.
  std::uint64_t first_held(const LaneState& lane) const {
    return waits_for_sinks ? first_unsent(lane) : UINT64_MAX;
  }
  // Returns true if a short disk can delete records that age and size would keep.
  bool can_give_way() const { return follows_disk || (waits_for_sinks && !sinks.empty()); }

  Bytes stream;
  Millis age{0};
  std::uint64_t bytes = 0;  // 0: no limit.
  bool waits_for_sinks = true, follows_disk = false;
  std::vector<Bytes> sinks{};  // Also those that are paused or cannot start.
};

}  // namespace naru::broker
