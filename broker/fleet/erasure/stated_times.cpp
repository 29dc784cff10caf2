// broker/fleet/erasure/stated_times.cpp
#include "broker/fleet/erasure/stated_times.hpp"

#include <algorithm>
#include <array>

#include "broker/rules/unix_time.hpp"
#include "broker/rules/usual_time.hpp"
#include "broker/session/command/command_ending.hpp"

namespace naru::broker {
namespace {

// Returns 0 unless the value is a date. A smaller number is a counter or a measurement.
WallMillis stated_date(const JsonSpan& value, const LocalTime& local = {}) {
  constexpr double year_2000 = 946'684'800'000, year_3000 = 32'503'680'000'000;
  if (value.kind != JsonSpan::Kind::number && value.kind != JsonSpan::Kind::text) return 0;
  Texts texts;
  const double time = unix_millis_of(value_of(value, texts), local).value_or(0);
  return time >= year_2000 && time < year_3000 ? static_cast<WallMillis>(time) : 0;
}

bool is_sample_time_name(BytesView quoted) {
  const BytesView name = quoted.size() > 2 ? quoted.substr(1, quoted.size() - 2) : BytesView{};
  return std::ranges::contains(usual_time_names, name);
}

// `dates_sample` is set if the value has the name of a sample's time.
// NOLINTNEXTLINE(misc-no-recursion): scan_json() has bounded the depth.
ErasureMatch match_json_value(const storage::ErasureScope& scope, const JsonSpan& value,
                              bool dates_sample, const LocalTime& local) {
  if (value.kind != JsonSpan::Kind::array && value.kind != JsonSpan::Kind::object) {
    const WallMillis time = stated_date(value, local);
    // The value is a local time, and its zone is unknown.
    if (time == 0 && stated_date(value) != 0) return ErasureMatch::doubtful;
    if (time == 0 || !scope.contains(time)) return ErasureMatch::none;
    return dates_sample ? ErasureMatch::covered : ErasureMatch::doubtful;
  }
  ErasureMatch result = ErasureMatch::none;
  JsonWalk walk{value.raw};
  for (JsonWalk::Entry entry; walk.next(entry);) {
    const ErasureMatch match =
        match_json_value(scope, entry.value, is_sample_time_name(entry.name), local);
    if (match == ErasureMatch::covered) return match;
    if (match == ErasureMatch::doubtful) result = match;
  }
  return result;
}

}  // namespace

ErasureMatch match_report_times(const storage::ErasureScope& scope, BytesView payload,
                                const LocalTime& local) {
  const std::array<JsonPath, 1> whole{};
  std::array<JsonSpan, 1> found{};
  if (!scan_json(payload, whole, found)) return ErasureMatch::doubtful;
  return match_json_value(scope, found[0], false, local);
}

ErasureMatch match_event_times(const storage::ErasureScope& scope, BytesView payload) {
  const std::array paths{JsonPath{Bytes{"at"}}, JsonPath{Bytes{"started_at"}},
                         JsonPath{Bytes{"ended_at"}}, JsonPath{Bytes{"values"}},
                         JsonPath{Bytes{"result"}, Bytes{"reason"}}};
  std::array<JsonSpan, std::tuple_size_v<decltype(paths)>> found{};
  if (!scan_json(payload, paths, found)) return ErasureMatch::doubtful;
  const auto& [at, started_at, ended_at, values, reason] = found;
  const bool is_trip = started_at.kind != JsonSpan::Kind::missing;
  const WallMillis first = stated_date(is_trip ? started_at : at);
  const WallMillis last = stated_date(is_trip ? ended_at : at);
  if (last != 0 && first <= scope.to && last >= scope.from) return ErasureMatch::covered;
  const bool quotes_values = values.raw.size() > 2 || is_guard_reason(reason.raw);
  return quotes_values ? ErasureMatch::doubtful : ErasureMatch::none;
}

}  // namespace naru::broker
