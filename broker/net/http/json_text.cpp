#include "broker/net/http/json_text.hpp"

#include <nlohmann/json.hpp>

#include "broker/text/json/exact_json.hpp"
#include "broker/text/utf8.hpp"
#include "storage/base/base64.hpp"

namespace naru::broker {

std::optional<Json> parse_json(BytesView text) { return parse_exact_json(text, json_depth_max); }

Bytes dump(const Json& json) { return dump_exact_json(json); }

void add_payload(Json& object, BytesView payload) {
  if (payload.size() <= text_payload_max && is_utf8(payload)) {
    object["payload"] = payload;
  } else {
    object["payload_base64"] = encode_base64(payload);
  }
}

}  // namespace naru::broker
