// broker/text/utf8.hpp
//
// Validates UTF-8. No IO. Any thread.
#pragma once

#include <cstdint>
#include <cstring>

#include "storage/base/bytes.hpp"

namespace naru::broker {

// Moves behind one character of two to four bytes; nullptr if it is not well-formed. The second
// byte's range is what excludes overlong forms, surrogates and numbers beyond U+10FFFF.
inline const char* skip_multibyte(const char* at, const char* end) {
  const auto byte_at = [](const char* place) { return static_cast<std::uint8_t>(*place); };
  const std::uint8_t lead = byte_at(at);
  std::uint8_t low = 0x80, high = 0xbf;
  std::ptrdiff_t size = 0;
  if (lead >= 0xc2 && lead <= 0xdf) {
    size = 2;
  } else if (lead >= 0xe0 && lead <= 0xef) {
    size = 3;
    if (lead == 0xe0) low = 0xa0;
    if (lead == 0xed) high = 0x9f;
  } else if (lead >= 0xf0 && lead <= 0xf4) {
    size = 4;
    if (lead == 0xf0) low = 0x90;
    if (lead == 0xf4) high = 0x8f;
  }
  if (size == 0 || end - at < size) return nullptr;
  if (byte_at(at + 1) < low || byte_at(at + 1) > high) return nullptr;
  for (std::ptrdiff_t i = 2; i < size; ++i) {
    if ((byte_at(at + i) & 0xc0) != 0x80) return nullptr;
  }
  return at + size;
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
