// broker/text/unknown_time.hpp
//
// The result of a TimeZone that cannot convert a local time. The time is then unreadable.
#pragma once

#include <cstdint>

namespace naru::broker {

inline constexpr std::int64_t unknown_utc_time = INT64_MIN;

}  // namespace naru::broker
