// broker/rules/zone/zone.cpp
#include "broker/rules/zone/zone.hpp"

#include <utility>

#include "broker/rules/zone/zone_index.hpp"
#include "broker/text/take_until.hpp"

namespace naru::broker {

Result<Zone> Zone::parse(BytesView geojson, double margin_m) {
  if (!(margin_m >= 0 && margin_m <= zone_margin_m_max))
    return Error{Errc::invalid, "the margin must be from 0 to 10,000 metres"};
  auto shapes = read_geojson(geojson);
  if (!shapes) return shapes.error();
  auto index = ZoneIndex::build(std::move(*shapes));
  if (!index) return index.error();
  return Zone{std::move(*index), margin_m};
}

const Bytes& Zone::notice() const { return index_->notice(); }

std::size_t Zone::feature_count() const {
  std::size_t count = 0, previous = 0;
  for (const ZoneShape& shape : index_->shapes()) {
    if (std::exchange(previous, shape.feature) != shape.feature) ++count;
  }
  return count;
}

std::size_t Zone::point_count() const {
  std::size_t count = 0;
  for (const ZoneShape& shape : index_->shapes()) {
    if (shape.rings.empty()) ++count;
    for (const GeoRing& ring : shape.rings) count += ring.size();
  }
  return count;
}

Bytes ZoneSet::check_reference(BytesView reference) const {
  BytesView feature = reference;
  const Bytes name{take_until(feature, '/')};
  const Zone* const zone = zones_.find(name);
  if (zone == nullptr) return "there is no zone '" + name + "'";
  if (name == reference || zone->index().has_feature(feature)) return {};
  return "the zone '" + name + "' has no feature named '" + Bytes{feature} + "'";
}

std::optional<ZoneSide> ZoneSet::locate(BytesView reference, GeoPoint point,
                                        std::optional<double> margin_m, BytesView* entered) const {
  BytesView feature = reference;
  const BytesView name = take_until(feature, '/');
  const Zone* const zone = zones_.find(name);
  if (zone == nullptr) return std::nullopt;
  if (name.size() != reference.size() && !zone->index().has_feature(feature)) return std::nullopt;
  return zone->index().locate(point, margin_m.value_or(zone->margin_m()), feature, entered);
}

Bytes ZoneSet::shapes_json(const GeoBox& box, std::size_t limit) const {
  Bytes json = R"({"type":"FeatureCollection","features":[)";
  std::size_t count = 0;
  for (const auto& [name, zone] : zones_) {
    for (const std::size_t place : zone.index().overlapping(box)) {
      if (count == limit || json.size() > zone_bytes_max) return json + R"(],"truncated":true})";
      if (count++ != 0) json += ',';
      json += feature_json(name, zone.index().shapes()[place]);
    }
  }
  return json + R"(],"truncated":false})";
}

}  // namespace naru::broker
