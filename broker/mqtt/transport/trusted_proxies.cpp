// broker/mqtt/transport/trusted_proxies.cpp
#include "broker/mqtt/transport/trusted_proxies.hpp"

#include <algorithm>

#include "broker/text/parse_number.hpp"
#include "storage/base/options.hpp"

namespace naru::transport {
namespace {

using broker::IpAddress;
using broker::IpRange;

// Reads "10.0.0.1", "10.0.0.1:5000", "::1", "[::1]" or "[::1]:5000".
std::optional<ForwardedClient> parse_forwarded_entry(BytesView entry) {
  std::optional<std::uint16_t> port = 0;
  const std::size_t colon = entry.rfind(':');
  if (colon != BytesView::npos && (colon == entry.find(':') || entry[colon - 1] == ']')) {
    port = broker::parse_number<std::uint16_t>(entry.substr(colon + 1));
    entry = entry.substr(0, colon);
  }
  if (entry.starts_with('[') && entry.ends_with(']')) entry = entry.substr(1, entry.size() - 2);
  const auto address = IpAddress::parse(entry);
  if (!address || !port) return std::nullopt;
  return ForwardedClient{*address, *port};
}

// Removes the last entry of a list, with its comma, and returns the entry.
BytesView take_last_entry(BytesView& list) {
  const std::size_t comma = list.rfind(',');
  const BytesView entry = comma == BytesView::npos ? list : list.substr(comma + 1);
  list = list.substr(0, comma == BytesView::npos ? 0 : comma);
  return trim(entry);
}

}  // namespace

BytesView TrustedProxies::add(BytesView text) {
  if (text == "unix") {
    trusts_unix_ = true;
    return {};
  }
  const auto range = IpRange::parse(text);
  if (!range) {
    return "expected one IP address, one range such as 10.0.0.0/24 without host bits, or unix";
  }
  if (range->is_everything()) {
    return "every client could forge its address and name; list only the proxies' addresses";
  }
  ranges_.push_back(*range);
  return {};
}

bool TrustedProxies::contains(const IpAddress& address) const {
  return std::ranges::any_of(ranges_, [&](const IpRange& each) { return each.contains(address); });
}

bool TrustedProxies::trusts(BytesView peer) const {
  if (empty()) return false;
  const auto address = IpAddress::of_peer(peer);
  return address ? contains(*address) : trusts_unix_ && peer == "unix";
}

std::optional<ForwardedClient> TrustedProxies::find_client(BytesView peer,
                                                           BytesView forwarded_for) const {
  if (!trusts(peer)) return std::nullopt;
  std::optional<ForwardedClient> client;
  for (std::size_t read = 0; read < forwarded_entries_max && !forwarded_for.empty();) {
    const BytesView text = take_last_entry(forwarded_for);
    if (text.empty()) continue;  // RFC 9110 section 5.6.1.2.
    const auto entry = parse_forwarded_entry(text);
    if (!entry) break;
    client = entry;
    if (!contains(entry->address)) break;
    ++read;
  }
  return client;
}

}  // namespace naru::transport
