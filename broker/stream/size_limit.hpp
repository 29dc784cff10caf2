// broker/stream/size_limit.hpp
//
// Decides which records `retention_bytes` deletes, across the lanes of one node. The oldest go
// first, and only while the exact sizes prove that the stream exceeds the limit.
//
// No IO. Any thread.
#pragma once

#include <map>
#include <utility>

#include "broker/stream/record_spans.hpp"

namespace naru::broker {

// Both are keyed by lane.
using SpansOfLanes = std::map<std::uint16_t, std::vector<RecordSpan>>;
struct SizePlan {
  std::map<std::uint16_t, std::uint64_t> first_to_keep{};
  // Their size is not exact, or they are too large to be deleted as a whole. Plan again once they
  // are read.
  std::vector<std::pair<std::uint16_t, RecordSpan>> to_read{};
};

// Leaves 90 to 100% of the limit, unless a single record spans that range.
SizePlan plan_size_limit(SpansOfLanes lanes, std::uint64_t limit);

}  // namespace naru::broker
