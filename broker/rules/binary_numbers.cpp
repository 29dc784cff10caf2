// broker/rules/binary_numbers.cpp
#include "broker/rules/binary_numbers.hpp"

#include <algorithm>
#include <array>
#include <bit>
#include <charconv>
#include <cmath>

#include "broker/text/time_text.hpp"

namespace naru::broker {
namespace {

enum CborMajor : std::uint8_t {
  cbor_natural,
  cbor_negative,
  cbor_bytes,
  cbor_array = 4,
  cbor_tag = 6
};

struct CborHead {
  unsigned major = 0;
  std::uint64_t value = 0;
};

// Returns nothing if the head is truncated or has no definite value.
std::optional<CborHead> take_cbor_head(BytesView& cbor) {
  if (cbor.empty()) return std::nullopt;
  const auto first = static_cast<std::uint8_t>(cbor.front());
  const unsigned info = first & 31U;
  const std::size_t width = info < 24 ? 0 : std::size_t{1} << (info & 3U);
  if (info > 27 || width >= cbor.size()) return std::nullopt;
  const CborHead head{static_cast<unsigned>(first) >> 5U,
                      width == 0 ? info : big_endian_value(cbor.substr(1, width))};
  cbor.remove_prefix(1 + width);
  return head;
}

// Returns the decimal digits of the bytes plus `added`.
Bytes bignum_digits(BytesView big_endian, unsigned added) {
  Bytes digits = "0";  // The lowest first.
  const auto multiply_and_add = [&digits](unsigned factor, unsigned carry) {
    for (char& digit : digits) {
      carry += static_cast<unsigned>(digit - '0') * factor;
      digit = static_cast<char>('0' + carry % 10);
      carry /= 10;
    }
    for (; carry != 0; carry /= 10) digits += static_cast<char>('0' + carry % 10);
  };
  for (const char byte : big_endian) multiply_and_add(256, static_cast<std::uint8_t>(byte));
  multiply_and_add(1, added);
  std::ranges::reverse(digits);
  return digits;
}

std::optional<Bytes> take_cbor_integer(BytesView& cbor) {
  constexpr std::uint64_t bignum_bytes_max = 64;
  const auto head = take_cbor_head(cbor);
  if (!head) return std::nullopt;
  if (head->major == cbor_natural) return std::to_string(head->value);
  if (head->major == cbor_negative) return negative_digits(head->value);
  if (head->major != cbor_tag || (head->value != 2 && head->value != 3)) return std::nullopt;
  const auto content = take_cbor_head(cbor);
  if (!content || content->major != cbor_bytes ||
      content->value > std::min<std::uint64_t>(bignum_bytes_max, cbor.size()))
    return std::nullopt;
  const BytesView bytes = cbor.substr(0, static_cast<std::size_t>(content->value));
  cbor.remove_prefix(bytes.size());
  return head->value == 2 ? bignum_digits(bytes, 0) : '-' + bignum_digits(bytes, 1);
}

// Reads [exponent, mantissa].
std::optional<Bytes> take_decimal_fraction(BytesView& cbor) {
  constexpr std::uint64_t decimals_max = 30;
  const auto array = take_cbor_head(cbor);
  if (!array || array->major != cbor_array || array->value != 2) return std::nullopt;
  const auto exponent = take_cbor_head(cbor);
  if (!exponent || exponent->major > cbor_negative) return std::nullopt;
  std::optional<Bytes> number = take_cbor_integer(cbor);
  if (!number || (exponent->major == cbor_natural && exponent->value == 0)) return number;
  if (exponent->major == cbor_natural) return *number + 'e' + std::to_string(exponent->value);
  if (exponent->value >= decimals_max) return *number + 'e' + negative_digits(exponent->value);
  const std::size_t decimals = static_cast<std::size_t>(exponent->value) + 1;
  const std::size_t sign = number->starts_with('-') ? 1 : 0, digits = number->size() - sign;
  if (digits <= decimals) number->insert(sign, decimals + 1 - digits, '0');
  number->insert(number->size() - decimals, 1, '.');
  return number;
}

}  // namespace

std::uint64_t big_endian_value(BytesView bytes) {
  std::uint64_t value = 0;
  for (const char each : bytes) value = value << 8U | static_cast<std::uint8_t>(each);
  return value;
}

Bytes negative_digits(std::uint64_t value) {
  return value + 1 == 0 ? "-18446744073709551616" : "-" + std::to_string(value + 1);
}

Bytes float32_text(BytesView big_endian) {
  const auto number =
      std::bit_cast<float>(static_cast<std::uint32_t>(big_endian_value(big_endian)));
  if (!std::isfinite(number)) return "null";
  std::array<char, 32> digits{};
  return {digits.data(), std::to_chars(digits.data(), digits.data() + digits.size(), number).ptr};
}

std::optional<ExactCborNumber> read_exact_cbor_number(BytesView cbor) {
  if (cbor.starts_with('\xfa') && cbor.size() >= 5)
    return ExactCborNumber{float32_text(cbor.substr(1, 4)), 5};
  BytesView rest = cbor;
  const auto head = take_cbor_head(rest);
  if (!head) return std::nullopt;
  std::optional<Bytes> text;
  if (head->major == cbor_tag && head->value == 4) {
    text = take_decimal_fraction(rest);
  } else if (head->major == cbor_tag || (head->major == cbor_negative && head->value >> 63U != 0)) {
    rest = cbor;
    text = take_cbor_integer(rest);
  }
  if (!text) return std::nullopt;
  return ExactCborNumber{std::move(*text), cbor.size() - rest.size()};
}

Bytes msgpack_time_text(BytesView extension) {
  constexpr std::uint64_t nanos_per_milli = 1'000'000, seconds_max = std::uint64_t{1} << 40U;
  if (!extension.starts_with('\xff')) return {};
  const BytesView data = extension.substr(1);
  if (data.size() != 4 && data.size() != 8 && data.size() != 12) return {};
  std::uint64_t seconds = big_endian_value(data.substr(data.size() == 12 ? 4 : 0));
  std::uint64_t nanos = data.size() == 12 ? big_endian_value(data.substr(0, 4)) : 0;
  if (data.size() == 8) {
    nanos = seconds >> 34U;
    seconds &= (std::uint64_t{1} << 34U) - 1;
  }
  // The seconds of the longest form have a sign.
  if (nanos >= 1'000 * nanos_per_milli || seconds + seconds_max > 2 * seconds_max) return {};
  Bytes text;
  append_iso_time(text, static_cast<std::int64_t>(seconds * 1'000 + nanos / nanos_per_milli), 0);
  return text;
}

}  // namespace naru::broker
