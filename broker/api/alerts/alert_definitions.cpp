// broker/api/alerts/alert_definitions.cpp
//
// Lists the alerts, trips and zones that are in force on this node, from the file and the API.
#include <cmath>

#include <nlohmann/json.hpp>

#include "broker/api/alerts/alert_routes.hpp"
#include "broker/calls/ask.hpp"
#include "broker/config/alert_catalog.hpp"
#include "broker/rules/zone/zone.hpp"
#include "broker/text/parse_number.hpp"
#include "broker/text/take_until.hpp"

namespace naru::broker {
namespace {

template <class Section>
Json alerting_sections_json(const std::vector<Section>& sections,
                            const std::vector<OptionRow<Section>>& rows) {
  Json list = Json::array();
  for (const Section& section : sections) {
    Json& json = list.emplace_back(
        Json{{"name", section.name}, {"source", section.is_defined ? "api" : "file"}});
    for (const OptionRow<Section>& row : rows) {
      const std::vector<OptionValue> values = row.get(section);
      if (values != row.get(Section{}))
        json[Bytes{row.spec.key}] = format_option(row.spec, values.front());
    }
    if (!section.problem.empty()) json["problem"] = section.problem;
  }
  return list;
}

Json zone_list_json(const ZoneCatalog& zones) {
  Json list = Json::array();
  // `zone` is null if it cannot be loaded.
  const auto add = [&list](const Bytes& name, const char* source, const Zone* zone) -> Json& {
    Json& entry = list.emplace_back(
        Json{{"name", name},
             {"source", source},
             {"margin_m", zone != nullptr ? static_cast<std::uint32_t>(zone->margin_m()) : 0},
             {"features", zone != nullptr ? zone->feature_count() : 0},
             {"points", zone != nullptr ? zone->point_count() : 0}});
    if (zone != nullptr && !zone->notice().empty())
      entry["warnings"] = Json::array({zone->notice()});
    return entry;
  };
  for (const ZoneConfig& zone : zones.of_file()) add(zone.name, "file", zone.area.compiled.get());
  for (const auto& [name, zone] : zones.in_force().all()) {
    if (!zones.is_in_file(name)) add(name, "api", &zone);
  }
  for (const auto& [name, fault] : zones.faults()) {
    if (!zones.is_in_file(name)) add(name, "api", nullptr)["problem"] = fault;
  }
  return list;
}

// A map that was panned around the earth has longitudes beyond 180 degrees.
std::optional<GeoBox> parse_bounding_box(BytesView bounds) {
  GeoBox box;
  if (bounds.empty()) return box;
  for (double* const edge : {&box.west, &box.south, &box.east, &box.north}) {
    const auto number = parse_number<double>(trim(take_until(bounds, ',')));
    if (!number || !std::isfinite(*number)) return std::nullopt;
    *edge = *number;
  }
  if (!bounds.empty() || box.south < -90 || box.south > box.north || box.north > 90)
    return std::nullopt;
  if (box.east - box.west >= 360) return GeoBox{-180, box.south, 180, box.north};
  box.west = std::remainder(box.west, 360);
  box.east = std::remainder(box.east, 360);
  return box;
}

}  // namespace

// GET /v1/alerts, GET /v1/trips, GET /v1/zones
Answer list_alert_definitions(Call call) {
  const std::shared_ptr<const AlertCatalog> catalog = call.control->alerts();
  const Bytes& collection = call.request.path[1];
  Json body;
  if (collection == "alerts") {
    body[collection] = alerting_sections_json(catalog->alerts, alert_options());
    body["stream"] = catalog->alert_stream;
  } else if (collection == "trips") {
    body[collection] = alerting_sections_json(catalog->trips, trip_options());
    body["stream"] = catalog->trip_stream;
  } else {
    body[collection] = zone_list_json(catalog->zones);
  }
  co_return reply(body);
}

// GET /v1/zone-shapes?bbox=W,S,E,N&limit=N
Answer list_zone_shapes(Call call) {
  const auto limit = number_parameter(call.request.query, "limit", {1, 10'000, 1'000});
  if (!limit) co_return refuse(limit.error());
  const std::optional<GeoBox> box = parse_bounding_box(text_parameter(call.request.query, "bbox"));
  if (!box) {
    co_return refuse(400, "bbox must be WEST,SOUTH,EAST,NORTH in degrees, such as 126,37,128,38");
  }
  // The reader thread writes the response, which can have megabytes.
  std::function<Bytes(const storage::KvStore&)> write =
      [zones = call.control->alerts()->zone_set, box = *box,
       count = static_cast<std::size_t>(*limit)](const storage::KvStore&) {
        return zones->shapes_json(box, count);
      };
  Bytes shapes = co_await ask_store<Bytes>(call.control, std::move(write));
  co_return HttpResponse{200, std::move(shapes), {}};
}

}  // namespace naru::broker
