// broker/fleet/aws_iot/aws_message.cpp
#include "broker/fleet/aws_iot/aws_message.hpp"

#include "broker/text/json/device_json.hpp"
#include "broker/text/json/number_text.hpp"
#include "broker/text/parse_number.hpp"

namespace naru::broker {

AwsMessage::AwsMessage(BytesView payload) {
  const bool is_empty = payload.find_first_not_of('\0') == BytesView::npos;
  Result<Bytes> json = is_empty ? Bytes{"{}"} : repair_device_json(payload);
  if (json && whole_json(*json).kind == JsonSpan::Kind::object) json_ = std::move(*json);
}

JsonSpan AwsMessage::find(const Bytes& name) const { return json_value_at(json_, {name}); }

JsonSpan AwsMessage::member(const Bytes& name) const {
  const JsonSpan found = find(name);
  return found.kind == JsonSpan::Kind::null ? JsonSpan{} : found;
}

bool AwsMessage::has(const Bytes& name) const { return find(name).kind != JsonSpan::Kind::missing; }

Bytes AwsMessage::text(const Bytes& name) const {
  const JsonSpan found = find(name);
  Bytes scratch;
  return found.kind == JsonSpan::Kind::text ? Bytes{said(found, scratch)} : Bytes{};
}

bool AwsMessage::read_number(const Bytes& name, std::optional<std::uint64_t>& number) const {
  const JsonSpan found = member(name);
  if (found.kind == JsonSpan::Kind::missing) return true;
  const bool is_number = found.kind == JsonSpan::Kind::number;
  number = is_number ? parse_whole_number(found.raw) : parse_number(text(name));
  return number.has_value();
}

bool AwsMessage::has_valid_token() const {
  const JsonSpan::Kind kind = member("clientToken").kind;
  return kind == JsonSpan::Kind::missing ||
         (kind == JsonSpan::Kind::text && text("clientToken").size() <= client_token_bytes_max);
}

Bytes AwsMessage::finish_response(JsonObjectWriter& response, WallMillis now) const {
  constexpr std::size_t echoed_bytes_max = 1'024;  // So that a token that is too long is refused.
  response.number("timestamp", aws_seconds(now));
  const JsonSpan token = member("clientToken");
  if (token.kind == JsonSpan::Kind::text && token.raw.size() <= echoed_bytes_max) {
    response.raw("clientToken", token.raw);
  }
  return response.finish();
}

}  // namespace naru::broker
