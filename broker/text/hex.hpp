// broker/text/hex.hpp
//
// Bytes as hexadecimal digits. No IO. Any thread.
#pragma once

#include <iterator>
#include <optional>

#include <boost/algorithm/hex.hpp>

#include "storage/base/bytes.hpp"

namespace naru::broker {

inline Bytes encode_hex(BytesView bytes) {
  Bytes digits;
  boost::algorithm::hex_lower(bytes.begin(), bytes.end(), std::back_inserter(digits));
  return digits;
}

// Returns nothing unless the text is an even number of digits, in either case.
inline std::optional<Bytes> decode_hex(BytesView digits) {
  const bool is_hex = digits.find_first_not_of("0123456789abcdefABCDEF") == BytesView::npos;
  if (!is_hex || digits.size() % 2 != 0) return std::nullopt;
  Bytes bytes;
  boost::algorithm::unhex(digits.begin(), digits.end(), std::back_inserter(bytes));
  return bytes;
}

}  // namespace naru::broker
