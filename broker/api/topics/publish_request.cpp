// broker/api/topics/publish_request.cpp
#include "broker/api/topics/publish_request.hpp"

#include <nlohmann/json.hpp>

#include "broker/mqtt/gateway_protocol.hpp"
#include "broker/mqtt/topics.hpp"
#include "broker/net/http/json_fields.hpp"
#include "broker/text/utf8.hpp"
#include "storage/base/base64.hpp"
#include "storage/base/byte_writer.hpp"

namespace naru::broker {
namespace {

Bytes encode_properties(JsonFields& fields, BytesView payload) {
  constexpr std::uint8_t format_id = 0x01, type_id = 0x03, response_id = 0x08,
                         correlation_id = 0x09, user_id = 0x26;
  Bytes encoded;
  ByteWriter writer{encoded};
  const auto add = [&](BytesView value, bool is_valid, BytesView error) {
    fields.require(is_valid && value.size() <= mqtt::string_size_limit, error);
    writer.block16(value.substr(0, mqtt::string_size_limit));
  };
  if (fields.flag("utf8").value_or(false)) {
    fields.require(is_utf8(payload), "utf8 is set, but the payload is not UTF-8");
    encoded.append({format_id, 1});
  }
  if (const auto type = fields.text("content_type")) {
    writer.u8(type_id);
    add(*type, mqtt::valid_utf8(*type), "content_type is not a valid MQTT string");
  }
  if (const auto topic = fields.text("response_topic")) {
    writer.u8(response_id);
    add(*topic, mqtt::valid_topic(*topic), "response_topic is not a valid topic");
  }
  if (const auto text = fields.text("correlation_data")) {
    const auto data = decode_base64(*text);
    writer.u8(correlation_id);
    add(data.value_or(""), data.has_value(),
        "correlation_data must be base64 of at most 65,535 bytes");
  }
  const Json* const list = fields.find("user_properties");
  if (list == nullptr) return encoded;
  constexpr BytesView usage = R"(user_properties must be a list such as [{"name":"value"}])";
  fields.require(list->is_array(), usage);
  for (const Json& pair : *list) {
    const bool is_pair = pair.is_object() && pair.size() == 1 && pair.front().is_string();
    fields.require(is_pair, usage);
    if (!is_pair) break;
    writer.u8(user_id);
    for (const Bytes& text : {pair.begin().key(), pair.front().get<Bytes>()}) {
      add(text, mqtt::valid_utf8(text), usage);
    }
  }
  mqtt::erase_gateway_claims(encoded);
  return encoded;
}

}  // namespace

Result<PublishRequest> parse_publish(BytesView body) {
  JsonFields fields{body,
                    "topic payload payload_base64 qos retain expires_s content_type "
                    "response_topic correlation_data utf8 user_properties",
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
  publish.properties = encode_properties(fields, publish.payload);
  if (const auto& error = fields.error()) return *error;
  return publish;
}

}  // namespace naru::broker
