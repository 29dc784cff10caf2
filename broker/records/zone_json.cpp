// broker/records/zone_json.cpp
#include "broker/records/zone_json.hpp"

#include <nlohmann/json.hpp>

#include "broker/text/json/exact_json.hpp"

namespace naru::broker {

std::optional<Json> parse_json_except_shapes(BytesView text) {
  return parse_exact_json_except(text, "geojson", json_depth_max);
}

}  // namespace naru::broker
