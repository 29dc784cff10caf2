// broker/config/zone_format.cpp
#include "broker/config/zone_format.hpp"

#include <algorithm>

#include "broker/rules/zone/zone_index.hpp"
#include "broker/text/json/json_scan.hpp"

namespace naru::broker {

Result<void> check_zone_format(BytesView definition, FormatVersion version) {
  if (supports(version, feature::zone_feeds) && supports(version, feature::zone_slivers)) return {};
  const JsonSpan geojson = json_value_at(definition, {Bytes{"geojson"}});
  Bytes scratch;
  const Result<Zone> zone =
      Zone::parse(geojson.kind == JsonSpan::Kind::text ? said(geojson, scratch) : geojson.raw, 0);
  if (!zone) return {};
  if (std::ranges::any_of(zone->index().shapes(), &ZoneShape::is_gbfs_or_mds))
    return require_feature(version, feature::zone_feeds);
  if (zone->notice().empty()) return {};
  return require_feature(version, feature::zone_slivers);
}

}  // namespace naru::broker
