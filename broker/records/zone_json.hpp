// broker/records/zone_json.hpp
//
// Routes run on a shard, and the document of a large zone would stall its clients. Only the reader
// thread looks into a zone's shapes.
#pragma once

#include "broker/net/http/json_text.hpp"

namespace naru::broker {

// Use it instead of parse_json() for a text that can be a zone's definition.
std::optional<Json> parse_json_except_shapes(BytesView text);

}  // namespace naru::broker
