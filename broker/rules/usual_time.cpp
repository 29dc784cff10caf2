// broker/rules/usual_time.cpp
#include "broker/rules/usual_time.hpp"

#include <algorithm>

#include "broker/rules/unix_time.hpp"
#include "broker/text/json/device_json.hpp"

namespace naru::broker {

std::optional<double> plausible_time(const JsonSpan& value, const LocalTime& local) {
  constexpr double day = 86'400'000, year = 366 * day;
  if (value.kind != JsonSpan::Kind::number && value.kind != JsonSpan::Kind::text)
    return std::nullopt;
  Texts texts;
  const double time = unix_millis_of(value_of(value, texts), local).value_or(0);
  const auto arrival = static_cast<double>(local.near);
  // A broker without a clock can itself be in 1970.
  const bool is_plausible = time > std::max(arrival - year, year) && time < arrival + day;
  return is_plausible ? std::optional{time} : std::nullopt;
}

std::optional<double> find_usual_time(BytesView payload, const LocalTime& local) {
  static const auto paths = [] {
    std::array<JsonPath, usual_time_names.size()> all;
    for (std::size_t i = 0; i < all.size(); ++i) all[i] = {Bytes{usual_time_names[i]}};
    return all;
  }();
  // A search for the names saves most reports without a time the scan.
  const auto occurs = [payload](BytesView name) { return payload.contains(name); };
  if (std::ranges::none_of(usual_time_names, occurs)) return std::nullopt;
  std::array<JsonSpan, usual_time_names.size()> found;
  Result<Bytes> repaired;
  if (!scan_device_json(payload, paths, found, repaired)) return std::nullopt;
  for (const JsonSpan& value : found) {
    if (const std::optional<double> time = plausible_time(value, local)) return time;
  }
  return std::nullopt;
}

}  // namespace naru::broker
