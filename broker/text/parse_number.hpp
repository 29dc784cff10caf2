// broker/text/parse_number.hpp
//
// No IO. Any thread.
#pragma once

#include <charconv>
#include <cstdint>
#include <optional>

#include "storage/base/bytes.hpp"

namespace naru::broker {

// Returns nothing unless the whole text is one number that fits, without spaces or a plus sign. An
// integer is decimal unless a base is given.
template <class Number = std::uint64_t, class... Base>
std::optional<Number> parse_number(BytesView text, Base... base) {
  Number number = 0;
  const auto [end, error] = std::from_chars(text.begin(), text.end(), number, base...);
  if (error != std::errc{} || end != text.end()) return std::nullopt;
  return number;
}

}  // namespace naru::broker
