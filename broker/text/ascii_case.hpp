// broker/text/ascii_case.hpp
//
// Lower case for A to Z only, whatever the locale. No IO. Any thread.
#pragma once

#include "storage/base/bytes.hpp"

namespace naru::broker {

inline char lower_letter(char c) {
  return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
}

inline Bytes ascii_lower(BytesView text) {
  Bytes lower{text};
  for (char& each : lower) each = lower_letter(each);
  return lower;
}

}  // namespace naru::broker
