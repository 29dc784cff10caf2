// broker/rules/decoding_functions.cpp
#include "broker/rules/decoding_functions.hpp"

#include <algorithm>
#include <charconv>
#include <cmath>

#include "broker/text/hex.hpp"
#include "broker/text/take_until.hpp"
#include "storage/base/base64.hpp"

namespace naru::broker {

namespace {

std::optional<std::int64_t> integer_within(const Value& value, std::int64_t min, std::int64_t max) {
  const Value whole = integer_if_whole(value);
  const bool fits =
      whole.kind == Value::Kind::integer && whole.integer >= min && whole.integer <= max;
  return fits ? std::optional{whole.integer} : std::nullopt;
}

Value unsigned_value(Scope& scope, std::uint64_t number) {
  if (number <= INT64_MAX) return Value::of(static_cast<std::int64_t>(number));
  const Bytes& digits = scope.texts.make() = std::to_string(number);
  return value_of({JsonSpan::Kind::number, digits}, scope.texts);
}

bool check_separator(Scope& scope, BytesView separator) {
  if (separator.empty() || separator.size() > 16) scope.fail("a separator must have 1 to 16 bytes");
  return !scope.fault;
}

}  // namespace

Value integer_if_whole(const Value& value) {
  constexpr double exact_end = 0x1p53;  // From here on, a double may have lost its low bits.
  const bool is_whole = value.kind == Value::Kind::real && std::abs(value.real) < exact_end &&
                        std::trunc(value.real) == value.real && !needs_digits(value);
  return is_whole ? Value::of(static_cast<std::int64_t>(value.real)) : value;
}

Value split_text(Scope& scope, std::span<const Value> arguments) {
  const BytesView text = arguments[0].text, separator = arguments[1].text;
  if (!check_separator(scope, separator)) return {};
  Bytes& array = scope.texts.make();
  for (std::size_t start = 0; start <= text.size();) {
    const std::size_t end = std::min(text.find(separator, start), text.size());
    array += start == 0 ? '[' : ',';
    append_json_text(array, text.substr(start, end - start));
    start = end + separator.size();
  }
  return value_of({JsonSpan::Kind::array, array += ']'}, scope.texts);
}

Value topic_from(Scope& scope, std::span<const Value> arguments) {
  const BytesView separator = arguments.size() > 1 ? arguments[1].text : "/";
  BytesView topic = scope.message.topic;
  const auto first = integer_within(arguments[0], 0, std::ranges::count(topic, '/'));
  if (!check_separator(scope, separator) || !first) return {};
  for (std::int64_t level = 0; level < *first; ++level) take_until(topic, '/');
  Bytes& rest = scope.texts.make();
  for (const char& c : topic) rest += c == '/' ? separator : BytesView{&c, 1};
  return Value::of(BytesView{rest});
}

Value unwrap_member(Scope& scope, std::span<const Value> arguments) {
  const Value& value = arguments[0];
  if (value.kind != Value::Kind::json || !value.text.starts_with('{')) return value;
  Value only;
  JsonWalk::Entry member;
  for (JsonWalk walk{value.text}; walk.next(member);) {
    if (member.value.kind == JsonSpan::Kind::null) continue;
    if (!only.is_null()) return value;
    only = value_of(member.value, scope.texts);
  }
  return only;
}

Value base64_to_hex(Scope& scope, std::span<const Value> arguments) {
  const auto bytes = decode_base64(arguments[0].text);
  return bytes ? Value::of(BytesView{scope.texts.make() = encode_hex(*bytes)}) : Value{};
}

Value take_bits(Scope& scope, std::span<const Value> arguments) {
  const auto position = integer_within(arguments[1], 0, 63);
  const auto count = arguments.size() > 2 ? integer_within(arguments[2], 1, 64) : 1;
  if (!position || !count) {
    scope.fail("bits() takes a position from 0 to 63, and a count from 1 to 64");
    return {};
  }
  const Value whole = integer_if_whole(arguments[0]);
  auto number = static_cast<std::uint64_t>(whole.integer);
  if (whole.kind != Value::Kind::integer) {
    const BytesView digits = arguments[0].text;
    if (!is_integer(arguments[0]) ||
        std::from_chars(digits.data(), digits.data() + digits.size(), number).ec != std::errc{})
      return {};
  }
  return unsigned_value(scope, number >> *position & UINT64_MAX >> (64 - *count));
}

Value read_integer(Scope& scope, std::span<const Value> arguments, IntegerLayout layout) {
  const auto size = integer_within(arguments[2], 1, 8);
  if (!size) {
    scope.fail("an integer has 1 to 8 bytes");
    return {};
  }
  const BytesView hex = arguments[0].text;
  const auto offset = integer_within(arguments[1], 0, std::ssize(hex) / 2 - *size);
  if (!offset) return {};
  std::optional<Bytes> bytes = decode_hex(
      hex.substr(2 * static_cast<std::size_t>(*offset), 2 * static_cast<std::size_t>(*size)));
  if (!bytes) return {};
  if (!layout.is_big_endian) std::ranges::reverse(*bytes);
  const bool is_negative = layout.is_signed && (bytes->front() & 0x80) != 0;
  std::uint64_t number = is_negative ? UINT64_MAX : 0;
  for (const char each : *bytes) number = number << 8 | static_cast<std::uint8_t>(each);
  return is_negative ? Value::of(static_cast<std::int64_t>(number)) : unsigned_value(scope, number);
}

}  // namespace naru::broker
