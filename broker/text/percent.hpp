// broker/text/percent.hpp
//
// Percent-encoding, as in URLs. No IO. Any thread.
#pragma once

#include <optional>
#include "broker/text/hex.hpp"

namespace naru::broker {

// Encodes all but the unreserved characters of RFC 3986 and those in `kept`.
inline Bytes percent_encode(BytesView text, BytesView kept = {}) {
  constexpr BytesView digits = "0123456789ABCDEF", marks = "-._~";
  Bytes out;
  for (const char c : text) {
    const bool is_alphanumeric =
        (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
    if (is_alphanumeric || marks.find(c) != BytesView::npos || kept.find(c) != BytesView::npos) {
      out.push_back(c);
    } else {
      const auto byte = static_cast<unsigned char>(c);
      out.append({'%', digits[byte >> 4], digits[byte & 15]});
    }
  }
  return out;
}

// Returns nothing if a '%' is not followed by two hexadecimal digits.
inline std::optional<Bytes> percent_decode(BytesView text) {
  Bytes decoded;
  for (std::size_t at = text.find('%'); at != BytesView::npos; at = text.find('%')) {
    const auto byte = decode_hex(text.substr(at + 1, 2));
    if (!byte || byte->size() != 1) return std::nullopt;
    decoded.append(text.substr(0, at)).append(*byte);
    text.remove_prefix(at + 3);
  }
  return decoded.append(text);
}

}  // namespace naru::broker
