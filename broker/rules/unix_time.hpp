// broker/rules/unix_time.hpp
//
// Reads a value of an expression as a time. No IO. Any thread.
#pragma once

#include <optional>
#include <utility>

#include "broker/rules/value.hpp"
#include "broker/text/time_text.hpp"

namespace naru::broker {

// Returns true for a number such as 20261122090100. As a Unix time it would be after the year 2500.
inline bool is_compact_time(const Value& value) {
  return value.kind == Value::Kind::integer && value.integer >= 19'000'000'000'000 &&
         value.integer < 21'000'000'000'000 && parse_time_text(std::to_string(value.integer));
}

// Returns the Unix milliseconds of a compact time, or of a text that parse_time_text() accepts.
// Otherwise `value` is a number afterwards if it is a Unix time, or the text of one.
inline std::optional<std::int64_t> read_time_text(Value& value, const LocalTime& local) {
  if (is_compact_time(value))
    return parse_time_text(std::to_string(std::exchange(value, {}).integer), local);
  if (value.kind != Value::Kind::text) return std::nullopt;
  if (const auto millis = parse_time_text(value.text, local)) return millis;
  if (parse_time_text(value.text)) return std::nullopt;  // Its zone is unknown.
  value.is_cell = true;
  value = number_in_cell(value);
  return std::nullopt;
}

// Accepts the texts of parse_time_text(), and Unix times in seconds, milliseconds, microseconds or
// nanoseconds, also as text. Each limit is the year 5138 in its unit, and 1973 in the next.
inline std::optional<double> unix_millis_of(Value value, const LocalTime& local = {}) {
  if (const auto millis = read_time_text(value, local)) return static_cast<double>(*millis);
  if (!value.is_number()) return std::nullopt;
  const double number = value.number();
  if (number < 1e11) return number * 1e3;
  if (number < 1e14) return number;
  return number / (number < 1e17 ? 1e3 : 1e6);
}

}  // namespace naru::broker
