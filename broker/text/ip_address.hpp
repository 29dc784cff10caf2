// broker/text/ip_address.hpp
//
// IpAddress is an IPv4 or IPv6 address, and IpRange a range of them in CIDR notation. An
// IPv4-mapped IPv6 address, such as ::ffff:10.0.0.1, is the same as its IPv4 address.
//
// No IO. Values.
#pragma once

#include <array>
#include <cstdint>
#include <optional>

#include "storage/base/bytes.hpp"

namespace naru::broker {

struct IpAddress {
  std::array<std::uint8_t, 16> bytes{};  // An IPv4 address has its mapped form.

  // Reads "10.0.0.1" or "2001:db8::1", without a port, brackets or a zone.
  static std::optional<IpAddress> parse(BytesView text);
  // Reads the address of a connection, which always ends with a port: "10.0.0.1:5000", "::1:5000"
  // or "[::1]:5000". Returns nothing for a connection without an IP address, such as "unix".
  static std::optional<IpAddress> of_peer(BytesView address);

  bool is_v4() const;
  Bytes text() const;
  bool operator==(const IpAddress&) const = default;
};

struct IpRange {
  IpAddress first;
  unsigned prefix_bits = 128;  // Counts the bits of `first.bytes`, so it is 104 for 10.0.0.0/8.

  // Reads "10.0.0.0/8", "2001:db8::/32" or one address. Returns nothing if a bit after the prefix
  // is set, as in "10.0.0.1/8", because the writer may have meant either.
  static std::optional<IpRange> parse(BytesView text);
  // Returns the range whose prefix is the first `prefix_bits` of `address.bytes`.
  static IpRange around(const IpAddress& address, unsigned prefix_bits);
  // Returns the addresses that limits count as one client: an IPv4 address, or the /64 of an IPv6
  // address, because the holder of one address of such a network usually has all of them.
  static IpRange of_client(const IpAddress& address);

  // An IPv6 range, even ::/0, contains no IPv4 address.
  bool contains(const IpAddress& address) const;
  // Returns true for 0.0.0.0/0 and ::/0.
  bool is_everything() const;
  // Returns the canonical form, which has no prefix length for one address.
  Bytes text() const;
  bool operator==(const IpRange&) const = default;
};

}  // namespace naru::broker
