// broker/text/json/exact_json.hpp
//
// Parses and writes JSON documents without changing their numbers. nlohmann::json alone rounds a
// number to a double, and rejects a number that is too large for one.
//
// A number that the library would write differently is held as a binary value with its digits.
// JSON has no binary values, so the two cannot be confused. is_number() is false for such a number,
// and only dump_exact_json() writes it correctly.
//
// Sans-IO; pure. Any thread. Bounded by the text and by the caller's depth limit.
#pragma once

#include <cstdint>
#include <optional>

#include <nlohmann/json_fwd.hpp>

#include "storage/base/bytes.hpp"

namespace naru::broker {

// Returns nothing if the text is not JSON, or nests more than `depth_max` arrays and objects.
std::optional<nlohmann::ordered_json> parse_exact_json(BytesView text, int depth_max);
// The same, but an object under the top-level name `member` is only scanned. It is held as a binary
// value with its compact text, which is much cheaper than its document.
std::optional<nlohmann::ordered_json> parse_exact_json_except(BytesView text, const Bytes& member,
                                                              int depth_max);

// Returns compact JSON. Bytes that are not UTF-8 become replacement characters.
Bytes dump_exact_json(const nlohmann::ordered_json& json);

// Returns the value of a whole number from 0 to 2^64 - 1 in any notation, or else nothing.
std::optional<std::uint64_t> as_whole_number(const nlohmann::ordered_json& value);

// Rewrites the object's own members that are whole numbers as integers: 600.0 becomes 600.
void normalize_whole_numbers(nlohmann::ordered_json& object);

// Returns true if the documents differ at most in the order of members and in how their numbers are
// written: 1.5 and 1.50.
bool is_same_json(const nlohmann::ordered_json& a, const nlohmann::ordered_json& b);

}  // namespace naru::broker
