// broker/text/time_zone.hpp
//
// Finds the time zone that a rule or an expression names.
//
// Reads the system's time zone database, once for each name that exists. Any thread.
#pragma once

#include "broker/text/time_text.hpp"
#include "storage/base/result.hpp"

namespace naru::broker {

// Takes an IANA name or an offset such as +09:00. An empty string is UTC.
Result<TimeZone> find_time_zone(BytesView text);
// Returns by how many minutes that zone is ahead of UTC at a Unix time, or nothing if it is
// unknown.
std::optional<std::int64_t> zone_minutes_at(BytesView text, std::int64_t millis);

}  // namespace naru::broker
