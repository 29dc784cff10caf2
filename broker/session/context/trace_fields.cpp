// broker/session/context/trace_fields.cpp
#include "broker/session/context/trace_fields.hpp"

#include <algorithm>
#include <cctype>

#include "broker/text/hex.hpp"
#include "broker/text/repair_utf8.hpp"

namespace naru::broker {

bool holds_token(BytesView text) {
  // The claims of a JWT follow a dot, and "eyJ" is the start of a JSON object in base64.
  if (text.find(".eyJ") != BytesView::npos) return true;
  constexpr BytesView prefix = "naru_";
  constexpr std::size_t secret_bytes_min = 32;
  const auto is_of_secret = [](unsigned char c) {
    return std::isalnum(c) != 0 || c == '_' || c == '-';
  };
  for (std::size_t at = text.find(prefix); at != BytesView::npos; at = text.find(prefix, at + 1)) {
    const BytesView secret = text.substr(at + prefix.size(), secret_bytes_min);
    if (secret.size() == secret_bytes_min && std::ranges::all_of(secret, is_of_secret)) return true;
  }
  return false;
}

Bytes describe_reason(mqtt::ReasonCode code, mqtt::PacketType in) {
  BytesView name = mqtt::name(code);
  if (code == mqtt::ReasonCode::success) {
    if (in == mqtt::PacketType::suback) name = "granted_qos_0";
    if (in == mqtt::PacketType::disconnect) name = "normal_disconnection";
  }
  Bytes digits = encode_hex(Bytes(1, static_cast<char>(code)));
  for (char& each : digits) each = static_cast<char>(std::toupper(each));
  return "0x" + digits + " (" + Bytes{name} + ")";
}

TraceFields& TraceFields::text(BytesView name, BytesView value) {
  if (value.empty()) return *this;
  const char* const rest = value.size() > text_bytes_max ? "..." : "";
  object_.text(
      name, holds_token(value) ? "(hidden)" : repair_utf8(value.substr(0, text_bytes_max)) + rest);
  return *this;
}

TraceFields& TraceFields::nonzero(BytesView name, std::uint64_t value) {
  return value == 0 ? *this : number(name, value);
}

TraceFields& TraceFields::flag(BytesView name, bool is_set) {
  return is_set ? json(name, "true") : *this;
}

TraceFields& TraceFields::number(BytesView name, std::uint64_t value) {
  object_.number(name, value);
  return *this;
}

TraceFields& TraceFields::json(BytesView name, BytesView value) {
  object_.raw(name, value);
  return *this;
}

TraceFields& TraceFields::user(BytesView name) {
  const std::size_t end = name.find_first_of("?&;=");
  if (end == BytesView::npos) return text("user", name);
  return text("user", Bytes{name.substr(0, end + 1)} + "(hidden)");
}

}  // namespace naru::broker
