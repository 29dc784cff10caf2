// broker/api/query/publish_request.cpp
#include "broker/api/query/publish_request.hpp"

#include <nlohmann/json.hpp>

#include "broker/http/json_fields.hpp"
#include "broker/mqtt/topics.hpp"
#include "storage/base/base64.hpp"

namespace naru::broker {

Result<PublishRequest> parse_publish(BytesView body) {
  JsonFields fields{body, "topic payload payload_base64 qos retain expires_s",
                    R"({"topic":"a/b","payload":"on"})"};
  PublishRequest publish;
  publish.topic = fields.text("topic").value_or("");
  fields.require(
      mqtt::valid_topic(publish.topic) && publish.topic.size() <= mqtt::string_size_limit,
      "topic must be 1 to 65,535 bytes of UTF-8 without the wildcards '+' and '#'");
  const Json* const payload = fields.find("payload");
  if (payload != nullptr) {
    publish.payload = payload->is_string() ? payload->get<Bytes>() : dump(*payload);
  }
  const auto encoded = fields.text("payload_base64");
  if (encoded) {
    auto decoded = decode_base64(*encoded);
    fields.require(decoded.has_value(), "payload_base64 is not valid base64 with padding");
    publish.payload = std::move(decoded).value_or("");
  }
  // An empty retained message deletes the stored one, which a missing variable must not cause.
  fields.require((payload != nullptr) != encoded.has_value(),
                 R"(give either payload or payload_base64; an empty message has "payload":"")");
  publish.qos = static_cast<std::uint8_t>(fields.number("qos", 0, 2).value_or(1));
  publish.retain = fields.flag("retain").value_or(false);
  publish.expires_s = fields.number("expires_s", 1, 0xffff'ffff).value_or(0);
  if (const auto& error = fields.error()) return *error;
  return publish;
}

}  // namespace naru::broker
