// broker/rules/binary_numbers.hpp
//
// Reads the numbers and times of CBOR and MessagePack that a general decoder would change, and
// returns them as JSON writes them.
//
// No IO. Pure functions. A number has at most 64 bytes.
#pragma once

#include <cstdint>
#include <optional>

#include "storage/base/bytes.hpp"

namespace naru::broker {

std::uint64_t big_endian_value(BytesView bytes);
// Returns the digits of -1 - value.
Bytes negative_digits(std::uint64_t value);
// Returns the shortest number that means these four bytes, such as 12.3, or null if there is none.
Bytes float32_text(BytesView big_endian);

struct ExactCborNumber {
  Bytes text;
  std::size_t bytes = 0;  // Of the item.
};
// Returns nothing unless the first item is an integer below -2^63, a 32-bit float, a bignum (tags 2
// and 3 of RFC 8949) or a decimal fraction (tag 4).
std::optional<ExactCborNumber> read_exact_cbor_number(BytesView cbor);

// Takes an extension from its type on. Returns ISO 8601 for a timestamp, or else an empty string.
Bytes msgpack_time_text(BytesView extension);

}  // namespace naru::broker
