// broker/text/repair_utf8.hpp
//
// No IO. Any thread. Linear in the text.
#pragma once

#include <algorithm>
#include <bit>

#include "broker/text/utf8.hpp"

namespace naru::broker {

// Returns the text with U+FFFD in place of each byte that is not part of a UTF-8 character.
inline Bytes repair_utf8(BytesView text) {
  Bytes repaired;
  while (!text.empty()) {
    const int size = std::max(1, std::countl_one(static_cast<unsigned char>(text.front())));
    const BytesView character = text.substr(0, static_cast<std::size_t>(size));
    const bool is_valid = is_utf8(character);
    repaired += is_valid ? character : "\xef\xbf\xbd";
    text.remove_prefix(is_valid ? character.size() : 1);
  }
  return repaired;
}

}  // namespace naru::broker
