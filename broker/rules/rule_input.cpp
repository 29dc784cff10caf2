// broker/rules/rule_input.cpp
#include "broker/rules/rule_input.hpp"

#include "broker/text/json/device_json.hpp"

namespace naru::broker {

Result<void> DecodedPayload::decompress(PayloadCompression compression) {
  auto plain = decompress_payload(compression, message_->payload, decoded_bytes_max);
  has_failed_ = !plain;
  if (!plain) return plain.error();
  plain_ = std::move(*plain);
  if (!plain_) return {};
  storage::MessageView& view = decompressed_.emplace(*message_);
  view.payload = *plain_;
  message_ = &view;
  return {};
}

Result<void> DecodedPayload::convert(PayloadKind kind, const RuleInput& input) {
  const BytesView payload = message_->payload;
  if (kind == PayloadKind::protobuf) {
    if (!input.schema) return Error{Errc::invalid, "the rule has no Protobuf schema"};
    auto decoded = input.schema->decode(payload, decoded_bytes_max);
    if (!decoded) return decoded.error();
    json_ = std::move(decoded->json);
    unknown_fields_ = decoded->unknown_fields;
    return {};
  }
  if (kind == PayloadKind::json) {
    if (!input.is_bare || payload.starts_with('{') || is_json(payload) ||
        repair_device_json(payload))
      return {};
    json_ = payload.empty() ? "null" : json_of(PayloadKind::raw, payload);
    return {};
  }
  json_ = json_of(kind, payload);
  if (json_) return {};
  return Error{
      Errc::invalid,
      "the payload is not " + Bytes{name(kind)} +
          (kind == PayloadKind::raw ? "" : ", or has a key that is neither text nor an integer")};
}

}  // namespace naru::broker
