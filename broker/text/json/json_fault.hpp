// broker/text/json/json_fault.hpp
//
// Describes a JSON syntax error for a person who edits the text.
//
// No IO. Any thread. Linear in the text.
#pragma once

#include <optional>

#include "storage/base/bytes.hpp"

namespace naru::broker {

// Returns, for example, "unexpected '}' at line 1, column 8 (byte 7)", or nothing for valid JSON.
// Lines and columns count from 1, and bytes from 0. A column is a Unicode code point.
std::optional<Bytes> describe_json_fault(BytesView text);

}  // namespace naru::broker
