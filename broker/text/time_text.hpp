// broker/text/time_text.hpp
//
// Times as devices and people write them, to and from Unix milliseconds.
//
// Sans-IO; pure. Lives on any thread. Bounded by the years 0 to 9999.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>

#include "storage/base/bytes.hpp"

namespace naru::broker {

// Reads ISO 8601 and common spellings such as "2026/11/22 9:01", "20261122T090100Z", "22.11.2026"
// and "Sun, 22 Nov 2026 09:01:00 GMT". Without a zone the time is UTC.
std::optional<std::int64_t> parse_time_text(BytesView text);

// Converts a local time to UTC. Of a time that occurs twice, it takes the one closer to `near`.
// All are in milliseconds since 1970. An empty function stands for UTC.
using TimeZone = std::function<std::int64_t(std::int64_t local, std::int64_t near)>;

// How to read a time that states no zone.
struct LocalTime {
  const TimeZone* zone = nullptr;
  std::int64_t near = 0;
};
std::optional<std::int64_t> parse_time_text(BytesView text, const LocalTime& local);
// "+09:00", "-0330" or "Z", in minutes.
std::optional<std::int64_t> parse_zone(BytesView text);

struct CivilTime {
  std::int64_t days = 0;    // Since 1970-01-01, where the zone is.
  std::int64_t millis = 0;  // Since midnight.
  std::int64_t hour() const { return millis / 3'600'000; }
  std::int64_t weekday() const { return (days % 7 + 10) % 7 + 1; }  // 1 Monday to 7 Sunday.
};
CivilTime civil_time(std::int64_t millis, std::int64_t zone_minutes);
// "2026-11-22T09:00:00.250Z". Nothing outside the years it can write.
void append_iso_time(Bytes& out, std::int64_t millis, std::int64_t zone_minutes);

}  // namespace naru::broker
