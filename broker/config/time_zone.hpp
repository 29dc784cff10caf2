// broker/config/time_zone.hpp
//
// Finds the time zone that a rule names.
//
// Reads the system's time zone database, once for each name that exists. Any thread.
#pragma once

#include "broker/text/time_text.hpp"
#include "storage/base/result.hpp"

namespace naru::broker {

// Takes an IANA name or an offset such as +09:00. An empty string is UTC.
Result<TimeZone> find_time_zone(BytesView text);

}  // namespace naru::broker
