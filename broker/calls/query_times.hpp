// broker/calls/query_times.hpp
//
// Reads the parameters `from` and `to` of a request. No IO. Any thread.
#pragma once

#include <optional>

#include "broker/net/http/target.hpp"
#include "storage/base/clock.hpp"

namespace naru::broker {

// Both ends belong to the range.
struct QueryTimes {
  WallMillis from = 0, to = UINT64_MAX;
  bool contains(WallMillis time) const { return from <= time && time <= to; }
};

// Accepts Unix milliseconds and ISO 8601. A time without a zone is UTC.
std::optional<WallMillis> parse_query_time(BytesView text);
Result<WallMillis> query_time(const Query& query, BytesView name, WallMillis fallback);
Result<QueryTimes> query_times(const Query& query);

}  // namespace naru::broker
