// broker/rules/decoding_functions.cpp
#include "broker/rules/decoding_functions.hpp"

#include <algorithm>
#include <charconv>

#include "broker/text/hex.hpp"
#include "broker/text/take_until.hpp"
#include "storage/base/base64.hpp"

namespace naru::broker {

namespace {

bool is_integer_within(const Value& value, std::int64_t min, std::int64_t max) {
  return value.kind == Value::Kind::integer && value.integer >= min && value.integer <= max;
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
  if (!check_separator(scope, separator) ||
      !is_integer_within(arguments[0], 0, std::ranges::count(topic, '/')))
    return {};
  for (std::int64_t level = 0; level < arguments[0].integer; ++level) take_until(topic, '/');
  Bytes& rest = scope.texts.make();
  for (const char& c : topic) rest += c == '/' ? separator : BytesView{&c, 1};
  return Value::of(BytesView{rest});
}

Value unwrap_member(Scope& scope, std::span<const Value> arguments) {
  const Value& value = arguments[0];
  if (value.kind != Value::Kind::json || !value.text.starts_with('{')) return value;
  JsonWalk walk{value.text};
  JsonWalk::Entry first, second;
  if (!walk.next(first)) return {};
  return walk.next(second) ? value : value_of(first.value, scope.texts);
}

Value base64_to_hex(Scope& scope, std::span<const Value> arguments) {
  const auto bytes = decode_base64(arguments[0].text);
  return bytes ? Value::of(BytesView{scope.texts.make() = encode_hex(*bytes)}) : Value{};
}

Value take_bits(Scope& scope, std::span<const Value> arguments) {
  const Value count = arguments.size() > 2 ? arguments[2] : Value::of(std::int64_t{1});
  if (!is_integer_within(arguments[1], 0, 63) || !is_integer_within(count, 1, 64)) {
    scope.fail("bits() takes a position from 0 to 63, and a count from 1 to 64");
    return {};
  }
  auto number = static_cast<std::uint64_t>(arguments[0].integer);
  if (arguments[0].kind != Value::Kind::integer) {
    const BytesView digits = arguments[0].text;
    if (!is_integer(arguments[0]) ||
        std::from_chars(digits.data(), digits.data() + digits.size(), number).ec != std::errc{})
      return {};
  }
  return unsigned_value(scope, number >> arguments[1].integer & UINT64_MAX >> (64 - count.integer));
}

Value read_integer(Scope& scope, std::span<const Value> arguments, IntegerLayout layout) {
  if (!is_integer_within(arguments[2], 1, 8)) {
    scope.fail("an integer has 1 to 8 bytes");
    return {};
  }
  const BytesView hex = arguments[0].text;
  const std::int64_t size = arguments[2].integer;
  if (!is_integer_within(arguments[1], 0, std::ssize(hex) / 2 - size)) return {};
  std::optional<Bytes> bytes = decode_hex(hex.substr(
      2 * static_cast<std::size_t>(arguments[1].integer), 2 * static_cast<std::size_t>(size)));
  if (!bytes) return {};
  if (!layout.is_big_endian) std::ranges::reverse(*bytes);
  const bool is_negative = layout.is_signed && (bytes->front() & 0x80) != 0;
  std::uint64_t number = is_negative ? UINT64_MAX : 0;
  for (const char each : *bytes) number = number << 8 | static_cast<std::uint8_t>(each);
  return is_negative ? Value::of(static_cast<std::int64_t>(number)) : unsigned_value(scope, number);
}

}  // namespace naru::broker
