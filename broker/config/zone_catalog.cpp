// broker/config/zone_catalog.cpp
#include "broker/config/zone_catalog.hpp"

#include <nlohmann/json.hpp>

#include "broker/config/config.hpp"
#include "broker/rules/zone/packed_zone.hpp"
#include "broker/text/json/exact_json.hpp"

namespace naru::broker {
namespace {

// Each node keeps all definitions in memory.
constexpr std::size_t defined_zones_bytes_max = std::size_t{4} << 20;
constexpr int zone_json_depth_max = 64;

Result<Zone> parse_zone_definition(const Bytes& name, BytesView json) {
  if (!is_config_name(name)) {
    return Error{Errc::invalid, "a name must be 1 to 64 letters, digits, '_', '-' and '.'"};
  }
  const auto body = parse_exact_json(json, zone_json_depth_max);
  const bool is_packed = body && body->contains("packed") && body->at("packed").is_string();
  if (!body || !(is_packed || body->contains("geojson")) ||
      body->size() != 1 + body->count("margin_m")) {
    return Error{Errc::invalid, R"(expected {"geojson": {...}}, and optionally "margin_m")"};
  }
  const auto margin = body->value("margin_m", nlohmann::ordered_json{});
  const auto metres = margin.is_null() ? std::optional<std::uint64_t>{0} : as_whole_number(margin);
  if (!metres || static_cast<double>(*metres) > zone_margin_m_max) {
    return Error{Errc::invalid, "margin_m must be a whole number of metres from 0 to 10,000"};
  }
  if (is_packed) {
    const Result<Bytes> unpacked = unpack_zone(body->at("packed").get<Bytes>());
    if (!unpacked) return unpacked.error();
    return Zone::parse(*unpacked, static_cast<double>(*metres));
  }
  const auto& geojson = body->at("geojson");
  return Zone::parse(geojson.is_string() ? geojson.get<Bytes>() : dump_exact_json(geojson),
                     static_cast<double>(*metres));
}

}  // namespace

void ZoneCatalog::use_file(const std::vector<ZoneConfig>& zones) {
  file_zones_ = std::make_shared<const std::vector<ZoneConfig>>(zones);
  in_force_ = file_set_ = *collect_zones(zones);
  for (const auto& [name, defined] : defined_) {
    const std::optional<Zone>& zone = defined.zone;
    if (zone && !is_in_file(name)) in_force_.put(name, *zone);
  }
}

void ZoneCatalog::define(const Bytes& name, BytesView json) {
  if (const Defined* const old = defined_.find(name)) defined_bytes_ -= old->bytes;
  defined_.erase(name);
  faults_.erase(name);
  if (!is_in_file(name)) in_force_.erase(name);
  if (json.empty()) return;
  const Result<Zone> zone = parse_zone_definition(name, json);
  defined_.put(name, {zone ? std::optional{*zone} : std::nullopt, json.size()});
  defined_bytes_ += json.size();
  if (!zone) return faults_.put(name, zone.error().text);
  if (!is_in_file(name)) in_force_.put(name, *zone);
}

Result<void> ZoneCatalog::check_limits() const {
  if (in_force_.all().size() > zones_max)
    return Error{Errc::no_space, "there can be at most 10,000 zones"};
  if (defined_bytes_ <= defined_zones_bytes_max) return {};
  return Error{Errc::no_space,
               "the zones of the API would exceed 4 MiB together; define large ones in the "
               "configuration file"};
}

}  // namespace naru::broker
