// broker/text/utf8.hpp
//
// Validates UTF-8. No IO. Any thread.
#pragma once

#include <cstdint>
#include <cstring>

#include <boost/locale/utf.hpp>

#include "storage/base/bytes.hpp"

namespace naru::broker {

// Moves behind one character of two to four bytes. Returns nullptr if it is not well-formed, which
// includes overlong forms, surrogates and numbers beyond U+10FFFF.
inline const char* skip_multibyte(const char* at, const char* end) {
  namespace utf = boost::locale::utf;
  const utf::code_point code = utf::utf_traits<char>::decode(at, end);
  return code == utf::illegal || code == utf::incomplete ? nullptr : at;
}

// Unlike an MQTT string, the text can have any length and can contain U+0000.
inline bool is_utf8(BytesView text) {
  const char* const end = text.data() + text.size();
  for (const char* at = text.data(); at != end;) {
    std::uint64_t word = 0x80;
    if (end - at >= 8) std::memcpy(&word, at, sizeof word);
    if ((word & 0x8080'8080'8080'8080U) == 0) {
      at += sizeof word;
    } else {
      at = static_cast<std::uint8_t>(*at) < 0x80 ? at + 1 : skip_multibyte(at, end);
      if (at == nullptr) return false;
    }
  }
  return true;
}

}  // namespace naru::broker
