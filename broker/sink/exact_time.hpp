// broker/sink/exact_time.hpp
//
// Reads a time as unix_millis_of() does, for targets that store fractions of a millisecond.
//
// No IO. Any thread.
#pragma once

#include <algorithm>
#include <array>
#include <charconv>

#include "broker/rules/unix_time.hpp"

namespace naru::broker {

struct ExactTime {
  std::int64_t millis = 0;  // Since 1970.
  std::int64_t nanos = 0;   // Within that millisecond.
};

// Reads the first `count` characters as a number. Zeros stand in from the first non-digit on.
inline std::int64_t read_padded_digits(BytesView text, std::size_t count) {
  text = text.substr(0, text.find_first_not_of("0123456789"));
  std::int64_t number = 0;
  for (std::size_t i = 0; i < count; ++i)
    number = number * 10 + (i < text.size() ? text[i] - '0' : 0);
  return number;
}

// Returns the text from the fraction of its seconds on. REQUIRES: parse_time_text() accepts it.
inline BytesView fraction_of_seconds(BytesView time) {
  const std::size_t point = time.find_last_of(".,");
  if (point == BytesView::npos) return {};
  // Dates have these separators too. Seconds end ":SS", "HHMMSS" or "YYYYMMDDHHMMSS".
  const std::size_t start = time.substr(0, point).find_last_not_of("0123456789") + 1;
  const bool follows_seconds =
      time.substr(0, start).ends_with(':') || point - start == 6 || point - start == 14;
  return follows_seconds ? time.substr(point + 1) : BytesView{};
}

// Reads the digits, since a double holds today's time only to about 250 ns. Returns nothing for a
// negative number.
inline std::optional<ExactTime> exact_unix_time(const Value& number) {
  if (!number.is_number() || number.number() < 0 || number.number() >= 1e20) return std::nullopt;
  Bytes digits =
      number.kind == Value::Kind::integer ? std::to_string(number.integer) : Bytes{number.text};
  if (digits.empty() || digits.find_first_of("eE") != Bytes::npos) {
    std::array<char, 64> plain{};
    std::to_chars(plain.begin(), plain.end() - 1, number.number(), std::chars_format::fixed);
    digits = plain.data();
  }
  // Up to 11 digits are seconds, and each 3 more make the next unit.
  std::size_t millis_digits = std::min(digits.find('.'), digits.size()) + 3;
  while (millis_digits > 14) millis_digits -= 3;
  std::erase(digits, '.');
  digits.resize(millis_digits + 6, '0');
  return ExactTime{read_padded_digits(digits, millis_digits),
                   read_padded_digits(BytesView{digits}.substr(millis_digits), 6)};
}

inline std::optional<ExactTime> exact_time_of(Value value, const LocalTime& local) {
  if (const auto millis = read_time_text(value, local))
    return ExactTime{*millis, read_padded_digits(fraction_of_seconds(value.text), 9) % 1'000'000};
  return exact_unix_time(value);
}

}  // namespace naru::broker
