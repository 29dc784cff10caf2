// broker/rules/unix_time.hpp
//
// Reads a value of an expression as a time. No IO. Any thread.
#pragma once

#include <optional>

#include "broker/rules/time_text.hpp"
#include "broker/rules/value.hpp"

namespace naru::broker {

// Accepts Unix seconds, Unix milliseconds and the texts of parse_time_text().
inline std::optional<double> unix_millis_of(const Value& value) {
  constexpr double seconds_below = 1e11;  // The year 5138 in seconds, and 1973 in milliseconds.
  if (value.is_number()) return value.number() * (value.number() < seconds_below ? 1000 : 1);
  const auto millis = value.kind == Value::Kind::text ? parse_time_text(value.text) : std::nullopt;
  return millis ? std::optional{static_cast<double>(*millis)} : std::nullopt;
}

}  // namespace naru::broker
