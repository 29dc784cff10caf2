// broker/text/percent.hpp
//
// Percent-encoding, as in URLs. No IO. Any thread.
#pragma once

#include <optional>

#include "storage/base/bytes.hpp"

namespace naru::broker {

// Encodes all but the unreserved characters of RFC 3986 and those in `kept`.
// REQUIRES: `kept` has no '%'.
Bytes percent_encode(BytesView text, BytesView kept = {});

// Returns nothing if a '%' is not followed by two hexadecimal digits.
std::optional<Bytes> percent_decode(BytesView text);

}  // namespace naru::broker
