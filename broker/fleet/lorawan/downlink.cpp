// broker/fleet/lorawan/downlink.cpp
#include "broker/fleet/lorawan/downlink.hpp"

#include <array>

#include "broker/text/digest.hpp"
#include "broker/text/hex.hpp"
#include "broker/text/json/json_object_writer.hpp"
#include "broker/text/json/number_text.hpp"
#include "broker/text/time_text.hpp"
#include "storage/base/base64.hpp"

namespace naru::broker {
namespace {

constexpr std::size_t frame_payload_bytes_max = 242;  // At the highest data rate of any region.

bool is_frame_payload(const JsonSpan& data) {
  Bytes scratch;
  const auto bytes =
      data.kind == JsonSpan::Kind::text ? decode_base64(said(data, scratch)) : std::nullopt;
  return bytes && bytes->size() <= frame_payload_bytes_max;
}

struct DownlinkFields {
  std::uint64_t port = 0;  // 0 if it is not a whole number.
  JsonSpan data, values, confirmed;
};

DownlinkFields downlink_fields(const storage::CommandRow& command) {
  static const std::array<JsonPath, 4> paths{{{"fPort"}, {"data"}, {"object"}, {"confirmed"}}};
  std::array<JsonSpan, paths.size()> found;
  if (!scan_json(command.payload, paths, found)) return {};
  const bool has_port = found[0].kind == JsonSpan::Kind::number;
  return {has_port ? parse_whole_number(found[0].raw).value_or(0) : 0, found[1], found[2],
          found[3]};
}

}  // namespace

Bytes downlink_id(const storage::CommandRow& command) {
  Bytes bytes =
      sha256(command.device + '/' + command.id + '/' + std::to_string(command.created_at));
  bytes[6] = static_cast<char>((bytes[6] & 0x0f) | 0x80);  // Version 8 of RFC 9562.
  bytes[8] = static_cast<char>((bytes[8] & 0x3f) | 0x80);
  Bytes text = encode_hex(bytes.substr(0, 16));
  for (const std::size_t at : {20u, 16u, 12u, 8u}) text.insert(at, 1, '-');
  return text;
}

Result<void> check_downlink(const storage::CommandRow& command) {
  using enum JsonSpan::Kind;
  const auto [port, data, values, confirmed] = downlink_fields(command);
  const auto fail = [](const char* text) { return Error{Errc::invalid, text}; };
  if ((data.kind == missing) == (values.kind == missing)) {
    return fail(R"(a downlink needs either data or object, as in {"fPort":10,"data":"AQ=="})");
  }
  if (port < 1 || port > 255) return fail("fPort must be a whole number from 1 to 255");
  if (data.kind != missing && !is_frame_payload(data)) {
    return fail("data must be at most 242 bytes in base64");
  }
  if (values.kind != missing && values.kind != object) return fail("object must be a JSON object");
  if (confirmed.kind != missing && confirmed.kind != boolean) {
    return fail("confirmed must be true or false");
  }
  return {};
}

Bytes downlink_json(const verdict::Send& send) {
  const storage::CommandRow& command = send.command();
  const DownlinkFields fields = downlink_fields(command);
  Bytes expiry;
  append_iso_time(expiry, static_cast<std::int64_t>(command.expires_wall), 0);
  JsonObjectWriter downlink;
  downlink.text("id", downlink_id(command));
  downlink.text("devEui", command.device);
  downlink.raw("confirmed", is_confirmed(command) ? "true" : "false");
  downlink.number("fPort", fields.port);
  fields.data.kind != JsonSpan::Kind::missing ? downlink.raw("data", fields.data.raw)
                                              : downlink.raw("object", fields.values.raw);
  downlink.text("expiresAt", expiry);
  return downlink.finish();
}

bool is_confirmed(const storage::CommandRow& command) {
  return downlink_fields(command).confirmed.raw != "false";
}

}  // namespace naru::broker
