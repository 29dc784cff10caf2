// broker/fleet/distance/distance_json.cpp
#include "broker/fleet/distance/distance_json.hpp"

#include <array>

#include "broker/text/json/json_object_writer.hpp"

namespace naru::broker {

Bytes distance_json(const DistanceQuery& query, bool is_defined, const DistanceAnswer& answer) {
  constexpr auto statuses = std::to_array<BytesView>({"complete", "waiting", "cut"});
  constexpr auto sources = std::to_array<BytesView>({"", "odometer", "positions"});
  Bytes gaps, drives;
  for (const TimeSpan& span : answer.gaps) {
    JsonObjectWriter gap;
    gap.number("from", span.from);
    gap.number("to", span.to);
    gaps.append(gaps.empty() ? "" : ",").append(gap.finish());
  }
  for (const Bytes& drive : answer.drives) drives.append(drives.empty() ? "" : ",").append(drive);
  JsonObjectWriter json;
  json.text("device", query.device);
  json.text("trip", is_defined ? BytesView{query.trip().name} : BytesView{});
  json.number("from", query.range.from);
  json.number("to", query.range.to);
  json.raw("distance_m",
           answer.source != DistanceSource::none ? std::to_string(answer.metres) : "");
  json.number("distance_min_m", answer.metres_min);
  json.number("distance_max_m", answer.metres_max);
  json.text("distance_source", sources.at(static_cast<std::size_t>(answer.source)));
  json.text("status", statuses.at(static_cast<std::size_t>(answer.status)));
  json.raw("reported_until", answer.reported_until ? std::to_string(*answer.reported_until) : "");
  json.raw("gaps", '[' + gaps + ']');
  json.raw("drives", '[' + drives + ']');
  return json.finish();
}

}  // namespace naru::broker
