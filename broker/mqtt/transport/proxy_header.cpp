#include "broker/mqtt/transport/proxy_header.hpp"

#include <arpa/inet.h>

#include <algorithm>
#include <optional>

#include "broker/mqtt/topics.hpp"
#include "broker/text/parse_number.hpp"
#include "broker/text/take_until.hpp"
#include "storage/base/crc32c.hpp"
#include "storage/base/limits.hpp"

namespace naru::transport {

namespace {

using enum ProxyVerdict;

constexpr BytesView signature_1 = "PROXY ";
constexpr std::size_t line_bytes_most = 107;
constexpr BytesView signature_2{"\r\n\r\n\0\r\nQUIT\n", 12};
constexpr std::size_t head_bytes_2 = 16;

// False: these bytes can no longer become the signature.
bool may_begin(BytesView bytes, BytesView signature) {
  const std::size_t n = std::min(bytes.size(), signature.size());
  return bytes.substr(0, n) == signature.substr(0, n);
}

// As our own logs write an address; empty where the text is none.
Bytes canonical(int family, BytesView text) {
  in6_addr binary{};
  char out[INET6_ADDRSTRLEN] = {};
  const Bytes ended{text};
  if (::inet_pton(family, ended.c_str(), &binary) != 1) return {};
  ::inet_ntop(family, &binary, out, sizeof out);
  return out;
}

// PROXY TCP4 SOURCE DESTINATION SOURCE-PORT DESTINATION-PORT, or PROXY UNKNOWN and anything.
ProxyVerdict decode_line(BytesView bytes, ProxyHeader& out) {
  if (!may_begin(bytes, signature_1)) return malformed;
  const auto end = bytes.substr(0, line_bytes_most).find("\r\n");
  if (end == BytesView::npos) return bytes.size() < line_bytes_most ? incomplete : malformed;
  out.size = end + 2;
  if (end < signature_1.size()) return malformed;
  BytesView line = bytes.substr(signature_1.size(), end - signature_1.size());
  const BytesView kind = broker::take_until(line, ' ');
  if (kind == "UNKNOWN") return complete;
  if (kind != "TCP4" && kind != "TCP6") return malformed;
  const int family = kind == "TCP4" ? AF_INET : AF_INET6;
  const Bytes source = canonical(family, broker::take_until(line, ' '));
  const Bytes destination = canonical(family, broker::take_until(line, ' '));
  const auto port = broker::parse_number<std::uint16_t>(broker::take_until(line, ' '));
  if (source.empty() || destination.empty() || !port || !broker::parse_number<std::uint16_t>(line))
    return malformed;
  out.address = source + ':' + std::to_string(*port);
  return complete;
}

Bytes binary_address(int family, BytesView address, BytesView port) {
  char text[INET6_ADDRSTRLEN] = {};
  ::inet_ntop(family, address.data(), text, sizeof text);
  const unsigned number = static_cast<unsigned>(static_cast<std::uint8_t>(port[0])) << 8 |
                          static_cast<std::uint8_t>(port[1]);
  return Bytes{text} + ':' + std::to_string(number);
}

struct Tlv {
  std::uint8_t type;
  BytesView value;
};

// Removes the first type-length-value. Returns nothing if it is cut short.
std::optional<Tlv> take_tlv(BytesView& bytes) {
  if (bytes.size() < 3) return std::nullopt;
  const auto byte = [&](std::size_t at) { return static_cast<std::uint8_t>(bytes[at]); };
  const std::size_t length = std::size_t{byte(1)} << 8 | byte(2);
  if (bytes.size() - 3 < length) return std::nullopt;
  const Tlv tlv{byte(0), bytes.substr(3, length)};
  bytes.remove_prefix(3 + length);
  return tlv;
}

// `checksum` is a part of `whole`.
bool is_checksum_of(BytesView whole, BytesView checksum) {
  if (checksum.size() != 4) return false;
  std::uint32_t said = 0;
  for (const char each : checksum) said = said << 8 | static_cast<std::uint8_t>(each);
  Bytes zeroed{whole};
  std::fill_n(zeroed.begin() + (checksum.data() - whole.data()), 4, '\0');
  return crc32c(zeroed) == said;
}

// Reads the value of PP2_TYPE_SSL (section 2.2.6): the client flags, the result of the verification
// in four bytes, and further TLVs. Returns ProxyHeader::verified_name.
std::optional<Bytes> read_verified_name(BytesView ssl) {
  constexpr std::uint8_t client_ssl = 0x01, cert_of_connection = 0x02, cert_of_session = 0x04;
  constexpr std::uint8_t subtype_common_name = 0x22;
  constexpr BytesView verified{"\0\0\0\0", 4};
  if (ssl.empty() || !ssl.substr(1).starts_with(verified)) return std::nullopt;
  // HAProxy also sends the result 0 for a client without a certificate. A client that has resumed
  // its TLS session has only the flag of the session.
  const auto flags = static_cast<std::uint8_t>(ssl[0]);
  if ((flags & client_ssl) == 0 || (flags & (cert_of_connection | cert_of_session)) == 0) {
    return std::nullopt;
  }
  std::optional<BytesView> name;
  for (ssl.remove_prefix(1 + verified.size()); !ssl.empty();) {
    const auto tlv = take_tlv(ssl);
    if (!tlv || (tlv->type == subtype_common_name && name)) return std::nullopt;
    if (tlv->type == subtype_common_name) name = tlv->value;
  }
  return name && mqtt::valid_utf8(*name) ? Bytes{*name} : Bytes{};
}

// Returns false unless the TLVs fill the rest of the header, and each checksum is right. A faulty
// or repeated PP2_TYPE_SSL only verifies nothing, because most listeners do not use it.
bool read_extensions(BytesView whole, std::size_t from, ProxyHeader& out) {
  constexpr std::uint8_t type_checksum = 0x03, type_ssl = 0x20;
  bool has_ssl = false;
  for (BytesView rest = whole.substr(from); !rest.empty();) {
    const auto tlv = take_tlv(rest);
    if (!tlv || (tlv->type == type_checksum && !is_checksum_of(whole, tlv->value))) return false;
    if (tlv->type != type_ssl) continue;
    out.verified_name = has_ssl ? std::nullopt : read_verified_name(tlv->value);
    has_ssl = true;
  }
  return true;
}

ProxyVerdict decode_block(BytesView bytes, ProxyHeader& out) {
  if (!may_begin(bytes, signature_2)) return malformed;
  if (bytes.size() < head_bytes_2) return incomplete;
  const auto byte = [&](std::size_t at) { return static_cast<std::uint8_t>(bytes[at]); };
  constexpr std::uint8_t local = 0x20, proxied = 0x21;
  const std::uint8_t command = byte(12), family = byte(13);
  const std::size_t length = std::size_t{byte(14)} << 8 | byte(15);
  if (command != local && command != proxied) return malformed;
  if (head_bytes_2 + length > limits::proxy_header_bytes) return malformed;
  if (bytes.size() < head_bytes_2 + length) return incomplete;
  out.size = head_bytes_2 + length;
  if (command == local) return complete;  // The balancer itself, looking whether we are well.
  constexpr std::uint8_t unknown = 0x00, tcp4 = 0x11, tcp6 = 0x21, unix_stream = 0x31;
  const std::size_t addresses = family == tcp4          ? 12
                                : family == tcp6        ? 36
                                : family == unix_stream ? 216
                                                        : 0;
  if ((addresses == 0 && family != unknown) || length < addresses) return malformed;
  // What an unknown family brings means nothing to us.
  if (family == unknown) return complete;
  if (!read_extensions(bytes.substr(0, out.size), head_bytes_2 + addresses, out)) return malformed;
  const BytesView body = bytes.substr(head_bytes_2);
  if (family == tcp4) out.address = binary_address(AF_INET, body, body.substr(8, 2));
  if (family == tcp6) out.address = binary_address(AF_INET6, body, body.substr(32, 2));
  if (family == unix_stream) out.address = "unix";
  return complete;
}

}  // namespace

ProxyVerdict decode_proxy_header(BytesView bytes, unsigned version, ProxyHeader& out) {
  out = {};
  return version == 1 ? decode_line(bytes, out) : decode_block(bytes, out);
}

}  // namespace naru::transport
