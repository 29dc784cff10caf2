// broker/text/json/number_text.hpp
//
// Operations on JSON numbers as they are written, for numbers that no machine type can hold.
//
// Sans-IO; pure. Any thread. Linear in the digits. REQUIRES: each argument is a JSON number.
#pragma once

#include <cstdint>
#include <optional>

#include "storage/base/bytes.hpp"

namespace naru::broker {

// Returns true if the number has neither a fraction nor an exponent.
inline bool is_integer_text(BytesView number) {
  return number.find_first_of(".eE") == BytesView::npos;
}

// Returns -1, 0 or 1 as `a` is less than, equal to or greater than `b`. Exact for any number of
// digits. An exponent beyond 10^15 counts as 10^15.
int compare_number_texts(BytesView a, BytesView b);

// Returns the same text for equal numbers, such as 7, 7.0 and 0.7e1.
Bytes canonical_number(BytesView number);

// Returns the value of a whole number in any notation, such as 600, 600.0 or 6e2. Returns nothing
// if the number has a fraction, is negative or exceeds 64 bits.
std::optional<std::uint64_t> parse_whole_number(BytesView number);

// Returns the double that is nearest to the number: infinity or zero if it is out of range.
double nearest_double(BytesView number);

}  // namespace naru::broker
