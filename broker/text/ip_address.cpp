// broker/text/ip_address.cpp
#include "broker/text/ip_address.hpp"

#include <arpa/inet.h>

#include <algorithm>

#include "broker/text/parse_number.hpp"

namespace naru::broker {
namespace {

constexpr unsigned ip_bits = 128, mapped_prefix_bits = 96, client_prefix_bits = 64;
constexpr std::size_t mapped_prefix_bytes = mapped_prefix_bits / 8;
constexpr IpAddress first_mapped{{0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff}};

IpAddress keep_prefix(IpAddress address, unsigned bits) {
  for (std::uint8_t& byte : address.bytes) {
    const unsigned kept = std::min(bits, 8U);
    byte &= static_cast<std::uint8_t>(0xff00U >> kept);
    bits -= kept;
  }
  return address;
}

}  // namespace

std::optional<IpAddress> IpAddress::parse(BytesView text) {
  if (text.size() >= INET6_ADDRSTRLEN || text.find('\0') != BytesView::npos) return std::nullopt;
  const Bytes terminated{text};
  IpAddress address = first_mapped;
  const bool is_valid =
      ::inet_pton(AF_INET, terminated.c_str(), &address.bytes[mapped_prefix_bytes]) == 1 ||
      ::inet_pton(AF_INET6, terminated.c_str(), address.bytes.data()) == 1;
  return is_valid ? std::optional{address} : std::nullopt;
}

std::optional<IpAddress> IpAddress::of_peer(BytesView address) {
  const BytesView host = address.substr(0, address.rfind(':'));
  const bool has_brackets = host.starts_with('[') && host.ends_with(']');
  return parse(has_brackets ? host.substr(1, host.size() - 2) : host);
}

bool IpAddress::is_v4() const { return keep_prefix(*this, mapped_prefix_bits) == first_mapped; }

Bytes IpAddress::text() const {
  char out[INET6_ADDRSTRLEN] = {};
  if (is_v4()) return ::inet_ntop(AF_INET, &bytes[mapped_prefix_bytes], out, sizeof out);
  return ::inet_ntop(AF_INET6, bytes.data(), out, sizeof out);
}

std::optional<IpRange> IpRange::parse(BytesView text) {
  const std::size_t slash = text.find('/');
  const BytesView host = text.substr(0, slash);
  const auto first = IpAddress::parse(host);
  if (!first) return std::nullopt;
  if (slash == BytesView::npos) return IpRange{*first};
  const auto written = parse_number<std::uint8_t>(text.substr(slash + 1));
  if (!written) return std::nullopt;
  const unsigned bits = *written + (host.find(':') == BytesView::npos ? mapped_prefix_bits : 0);
  if (bits > ip_bits || keep_prefix(*first, bits) != *first) return std::nullopt;
  return IpRange{*first, bits};
}

IpRange IpRange::around(const IpAddress& address, unsigned prefix_bits) {
  return {keep_prefix(address, prefix_bits), prefix_bits};
}

IpRange IpRange::of_client(const IpAddress& address) {
  return around(address, address.is_v4() ? ip_bits : client_prefix_bits);
}

bool IpRange::contains(const IpAddress& address) const {
  return address.is_v4() == first.is_v4() && keep_prefix(address, prefix_bits) == first;
}

bool IpRange::is_everything() const {
  return prefix_bits == (first.is_v4() ? mapped_prefix_bits : 0);
}

Bytes IpRange::text() const {
  if (prefix_bits == ip_bits) return first.text();
  return first.text() + '/' +
         std::to_string(prefix_bits - (first.is_v4() ? mapped_prefix_bits : 0));
}

}  // namespace naru::broker
