// broker/mqtt/transport/trusted_proxies.hpp
//
// TrustedProxies is a listener's list of the peers that may speak for their clients. It also finds
// the client in the header X-Forwarded-For.
//
// No IO. A value. Bounded by forwarded_entries_max, and by the caller's limit on headers.
#pragma once

#include <optional>
#include <vector>

#include "broker/text/ip_address.hpp"
#include "storage/base/bytes.hpp"

namespace naru::transport {

// So many entries of X-Forwarded-For are read, from the right.
inline constexpr std::size_t forwarded_entries_max = 16;

struct ForwardedClient {
  broker::IpAddress address;
  std::uint16_t port = 0;  // 0 if the header has none.
  bool operator==(const ForwardedClient&) const = default;
};

class TrustedProxies {
 public:
  // Adds an address, a range in CIDR notation, or "unix" for all peers of a Unix socket. Returns
  // an error message, or an empty string.
  BytesView add(BytesView text);

  bool empty() const { return ranges_.empty() && !trusts_unix_; }
  // `peer` is the address of a connection: HOST:PORT, or "unix".
  bool trusts(BytesView peer) const;
  // Returns the rightmost entry of `forwarded_for` that is not a trusted proxy. `forwarded_for` has
  // the values of all header lines in their order, joined by commas.
  //
  // A client can write anything to the left of its own entry. So the search never passes an
  // invalid entry or the limit, and returns the last proxy that it has read instead. It returns
  // nothing if it has read no address, or if `peer` is not trusted.
  std::optional<ForwardedClient> find_client(BytesView peer, BytesView forwarded_for) const;

 private:
  bool contains(const broker::IpAddress& address) const;

  std::vector<broker::IpRange> ranges_;
  bool trusts_unix_ = false;
};

}  // namespace naru::transport
