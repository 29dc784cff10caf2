// broker/calls/query_times.cpp
#include "broker/calls/query_times.hpp"

#include <algorithm>

#include "broker/net/http/reply.hpp"
#include "broker/text/date_alone.hpp"
#include "broker/text/time_text.hpp"

namespace naru::broker {

std::optional<WallMillis> parse_query_time(BytesView text) {
  if (const auto millis = parse_number(text)) return millis;
  if (text.empty() || text[0] < '0' || text[0] > '9') return std::nullopt;
  Bytes written{text};
  // The plus of a zone arrives as a space unless the client has encoded it.
  const std::size_t space = written.find(' ', written.find('T'));
  if (space != Bytes::npos) written[space] = '+';
  const auto time = parse_time_text(written);
  if (!time) return std::nullopt;
  return static_cast<WallMillis>(std::max<std::int64_t>(*time, 0));
}

Result<WallMillis> query_time(const Query& query, BytesView name, WallMillis fallback) {
  const auto found = query.find(name);
  if (found == query.end()) return fallback;
  if (const auto time = parse_query_time(found->second)) return *time;
  return Error{Errc::invalid,
               Bytes{name} +
                   " must be Unix milliseconds or a time such as 2026-08-01T12:00Z, not '" +
                   found->second.substr(0, 80) + "'"};
}

Result<QueryTimes> query_times(const Query& query) {
  const auto from = query_time(query, "from", 0), to = query_time(query, "to", UINT64_MAX);
  if (!from) return from.error();
  if (!to) return to.error();
  if (*from > *to) return Error{Errc::invalid, "from must not be after to"};
  constexpr WallMillis seconds_min = 1'000'000'000, seconds_max = 10'000'000'000;  // 2001 to 2286.
  if (*to >= seconds_min && *to < seconds_max)
    return Error{Errc::invalid, "from and to must be Unix milliseconds, not seconds"};
  constexpr WallMillis day = 86'400'000;
  const bool is_one_day = *from == *to && is_date_alone(text_parameter(query, "to"));
  return QueryTimes{*from, is_one_day ? *to + day - 1 : *to};
}

}  // namespace naru::broker
