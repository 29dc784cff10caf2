// broker/text/number_notation.hpp
//
// Numbers as spreadsheets write them: 1,234.5 with a decimal point, 1.234,5 with a decimal comma.
//
// No IO. Any thread.
#pragma once

#include <optional>

#include "storage/base/bytes.hpp"

namespace naru::broker {

enum class DecimalMark : char { point = '.', comma = ',' };

// Returns the number with a decimal point and without thousands separators. Returns nothing if the
// text is not a number in that notation. A leading zero, as in 007, makes it an identifier.
std::optional<Bytes> plain_number(BytesView text, DecimalMark mark);

}  // namespace naru::broker
