// broker/rules/zone/packed_zone.hpp
//
// A compact form of a zone's shapes, so that a city's file fits into one definition. It keeps the
// names and the geometry, to a millionth of a degree (11 cm), in about four bytes a point.
//
// No IO. Pure functions. The form is a stored format.
#pragma once

#include "broker/rules/zone/geojson.hpp"

namespace naru::broker {

// Returns base64.
Bytes pack_zone(const std::vector<ZoneShape>& shapes);
// Returns a FeatureCollection, which read_geojson() still has to check.
Result<Bytes> unpack_zone(BytesView packed);

}  // namespace naru::broker
