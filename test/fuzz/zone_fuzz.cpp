// Checks that a refusal is valid UTF-8, and that an accepted zone is written as JSON and contains
// its own corners and centres. The input is also read as a packed zone.

#include <cstddef>
#include <cstdint>

#include "broker/rules/zone/packed_zone.hpp"
#include "broker/rules/zone/zone_index.hpp"
#include "broker/text/json/json_scan.hpp"
#include "broker/text/utf8.hpp"
#include "storage/base/base64.hpp"
#include "storage/base/check.hpp"

namespace naru::broker {
namespace {

void check_zone(BytesView text) {
  const Result<Zone> zone = Zone::parse(text, 100);
  if (!zone) {
    NARU_CHECK(broker::is_utf8(zone.error().text));
    return;
  }
  ZoneSet zones;
  zones.put("z", *zone);
  NARU_CHECK(is_json(zones.shapes_json({}, 100)));
  const Result<Bytes> unpacked = unpack_zone(pack_zone(zone->index().shapes()));
  NARU_CHECK(unpacked && is_json(*unpacked));
  for (const ZoneShape& shape : zone->index().shapes()) {
    const Bytes reference = shape.name.empty() ? "z" : "z/" + shape.name;
    const GeoPoint point = shape.rings.empty() ? shape.centre : shape.rings[0][0];
    NARU_CHECK(zones.locate(reference, point) == ZoneSide::inside);
    NARU_CHECK(zones.locate(reference, {point.lat, point.lon - 0.0001}) != ZoneSide::outside);
  }
}

}  // namespace
}  // namespace naru::broker

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const naru::BytesView input{reinterpret_cast<const char*>(data), size};
  naru::broker::check_zone(input);
  const auto unpacked = naru::broker::unpack_zone(naru::encode_base64(input));
  if (unpacked) naru::broker::check_zone(*unpacked);
  return 0;
}
