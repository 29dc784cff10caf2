// broker/net/http/json_text.hpp
//
// JSON in and out, with bounds: what comes from outside may nest so deep and no deeper, and what
// goes out is always valid UTF-8.
//
// Sans-IO; pure. Lives on any thread. Bounded by json_depth_max; sizes by whoever has the text.
#pragma once

#include <optional>

#include <nlohmann/json_fwd.hpp>

#include "storage/base/bytes.hpp"

namespace naru::broker {

using Json = nlohmann::ordered_json;

// Writing and walking JSON recurses, so its depth must not be for others to choose.
inline constexpr int json_depth_max = 64;

// Nothing where the text is not JSON or nests deeper than that. Numbers keep their digits if the
// document is written with dump(); see broker/text/json/exact_json.hpp.
std::optional<Json> parse_json(BytesView text);
// Bytes that are not UTF-8 become replacement characters.
Bytes dump(const Json& json);

// A longer payload is never a text: its escapes could make it more than one node may tell another.
inline constexpr std::size_t text_payload_max = 512u << 10;
// "payload": text, or "payload_base64" where it is not UTF-8, or longer than that.
void add_payload(Json& object, BytesView payload);

}  // namespace naru::broker
