// broker/rules/rule_input.hpp
//
// RuleInput says how a rule's messages are encoded, and DecodedPayload undoes that for one message.
//
// No IO. Any thread. A payload expands to at most decoded_bytes_max.
#pragma once

#include <memory>

#include "broker/rules/payload/decompress.hpp"
#include "broker/rules/payload/protobuf_schema.hpp"
#include "broker/rules/payload_json.hpp"
#include "broker/text/time_text.hpp"
#include "storage/tables/message.hpp"

namespace naru::broker {

inline constexpr std::size_t decoded_bytes_max = std::size_t{1} << 20;

struct RuleInput {
  PayloadCompression compression = PayloadCompression::none;
  std::shared_ptr<const ProtobufSchema> schema{};  // Null also while its file is not read.
  TimeZone zone{};
  bool is_bare = false;  // Set by make_rule() if text that is not JSON counts as a string.
  // Set if the rule stands in for one that cannot be loaded. Every message becomes a dead letter.
  Bytes problem{};
};

class DecodedPayload {
 public:
  // The message must outlive this object.
  explicit DecodedPayload(const storage::MessageView& message) : message_(&message) {}
  DecodedPayload(const DecodedPayload&) = delete;
  DecodedPayload& operator=(const DecodedPayload&) = delete;

  Result<void> decompress(PayloadCompression compression);
  Result<void> convert(PayloadKind kind, const RuleInput& input);
  void replace_json(Bytes json) { json_ = std::move(json); }

  const storage::MessageView& message() const { return *message_; }  // Decompressed.
  BytesView json() const { return json_ ? BytesView{*json_} : message_->payload; }
  std::size_t unknown_fields() const { return unknown_fields_; }
  // Returns how many bytes it has made. A failed decompression counts as the limit.
  std::size_t decoded_bytes() const {
    return has_failed_ ? decoded_bytes_max
                       : (plain_ ? plain_->size() : 0) + (json_ ? json_->size() : 0);
  }
  // Returns the JSON or only the decompressed bytes, or nothing if that is the original payload.
  const std::optional<Bytes>& changed(bool as_json) const {
    return as_json && json_ ? json_ : plain_;
  }

 private:
  const storage::MessageView* message_;
  std::optional<storage::MessageView> decompressed_;
  std::optional<Bytes> plain_, json_;
  std::size_t unknown_fields_ = 0;
  bool has_failed_ = false;
};

}  // namespace naru::broker
