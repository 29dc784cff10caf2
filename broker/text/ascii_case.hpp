// broker/text/ascii_case.hpp
//
// ASCII letters and digits, whatever the locale. No IO. Any thread.
#pragma once

#include <algorithm>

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

// Returns true if each byte is an ASCII letter, a digit or one of `marks`.
inline bool is_alphanumeric_or(BytesView text, BytesView marks) {
  return std::ranges::all_of(text, [marks](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
           marks.find(c) != BytesView::npos;
  });
}

}  // namespace naru::broker
