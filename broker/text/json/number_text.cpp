#include "broker/text/json/number_text.hpp"

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <iterator>
#include <limits>
#include <tuple>

namespace naru::broker {

namespace {

// The number sign * 0.digits * 10^exponent. Equal numbers have equal members.
struct Decimal {
  int sign = 0;
  std::int64_t exponent = 0;
  Bytes digits;  // Without leading or trailing zeros.
};

std::int64_t read_exponent(BytesView text) {
  constexpr std::int64_t exponent_max = 1'000'000'000'000'000;
  std::int64_t value = 0;
  for (const char c : text) {
    if (c >= '0' && c <= '9') value = std::min(value * 10 + (c - '0'), exponent_max);
  }
  return text.find('-') == BytesView::npos ? value : -value;
}

Decimal read_decimal(BytesView number) {
  const bool is_negative = number.starts_with('-');
  if (is_negative) number.remove_prefix(1);
  const BytesView mantissa = number.substr(0, number.find_first_of("eE"));
  const BytesView integer_part = mantissa.substr(0, mantissa.find('.'));
  Bytes digits{mantissa};
  std::erase(digits, '.');
  const std::size_t first = digits.find_first_not_of('0');
  if (first == Bytes::npos) return {};
  return {.sign = is_negative ? -1 : 1,
          .exponent = read_exponent(number.substr(mantissa.size())) + std::ssize(integer_part) -
                      static_cast<std::int64_t>(first),
          .digits = digits.substr(first, digits.find_last_not_of('0') + 1 - first)};
}

}  // namespace

int compare_number_texts(BytesView a, BytesView b) {
  const Decimal left = read_decimal(a);
  const Decimal right = read_decimal(b);
  if (left.sign != right.sign) return left.sign < right.sign ? -1 : 1;
  const auto magnitude = [](const Decimal& each) { return std::tie(each.exponent, each.digits); };
  if (magnitude(left) == magnitude(right)) return 0;
  return magnitude(left) < magnitude(right) ? -left.sign : left.sign;
}

Bytes canonical_number(BytesView number) {
  const Decimal decimal = read_decimal(number);
  return (decimal.sign < 0 ? "-" : "") + decimal.digits + "e" + std::to_string(decimal.exponent);
}

std::optional<std::uint64_t> parse_whole_number(BytesView number) {
  constexpr std::int64_t uint64_digits = 20;
  Decimal decimal = read_decimal(number);
  if (decimal.sign == 0) return 0;
  Bytes& digits = decimal.digits;
  if (decimal.sign < 0 || decimal.exponent < std::ssize(digits) ||
      decimal.exponent > uint64_digits) {
    return std::nullopt;
  }
  digits.resize(static_cast<std::size_t>(decimal.exponent), '0');
  std::uint64_t value = 0;
  const auto read = std::from_chars(digits.data(), digits.data() + digits.size(), value);
  if (read.ec != std::errc{}) return std::nullopt;
  return value;
}

double nearest_double(BytesView number) {
  double value = 0;
  const auto read = std::from_chars(number.data(), number.data() + number.size(), value);
  if (read.ec == std::errc{}) return value;
  const Decimal decimal = read_decimal(number);
  return decimal.exponent > 0 ? decimal.sign * std::numeric_limits<double>::infinity() : 0.0;
}

}  // namespace naru::broker
