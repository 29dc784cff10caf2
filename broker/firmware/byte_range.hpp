// broker/firmware/byte_range.hpp
//
// Reads the header Range of a download. Spec: RFC 9110, section 14. A pure function.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

#include "broker/text/parse_number.hpp"
#include "broker/text/take_prefix.hpp"

namespace naru::broker {

struct ByteRange {
  std::uint64_t first = 0, end = 0;  // They are equal if the file has none of the wanted bytes.
  bool operator==(const ByteRange&) const = default;
};

// Returns nothing if the whole file must be sent: for no header, a malformed one or several ranges.
inline std::optional<ByteRange> parse_byte_range(BytesView header, std::uint64_t size) {
  const std::size_t dash = take_prefix(header, "bytes=") ? header.find('-') : BytesView::npos;
  if (dash == BytesView::npos) return std::nullopt;
  const auto first = parse_number(header.substr(0, dash));
  const auto last = parse_number(header.substr(dash + 1));
  if (dash == 0 && last) return ByteRange{size - std::min(size, *last), size};
  if (!first || (last ? *last < *first : dash + 1 != header.size())) return std::nullopt;
  return ByteRange{std::min(*first, size), last && *last < size ? *last + 1 : size};
}

}  // namespace naru::broker
