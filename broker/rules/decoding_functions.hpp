// broker/rules/decoding_functions.hpp
//
// The functions of expressions that take text and bytes apart. functions.cpp lists them, and the
// evaluator has checked the kinds of their arguments. Bytes are given as hexadecimal text.
//
// No IO. Any thread. Linear in the arguments.
#pragma once

#include <span>

#include "broker/rules/scope.hpp"

namespace naru::broker {

// Returns 5 for 5.0, which is how some encoders write every number. Other values are unchanged.
Value integer_if_whole(const Value& value);

Value split_text(Scope& scope, std::span<const Value> arguments);
Value topic_from(Scope& scope, std::span<const Value> arguments);
Value unwrap_member(Scope& scope, std::span<const Value> arguments);
Value base64_to_hex(Scope& scope, std::span<const Value> arguments);
Value take_bits(Scope& scope, std::span<const Value> arguments);

struct IntegerLayout {
  bool is_signed = false, is_big_endian = false;
};
// Returns null if the bytes end before the integer does.
Value read_integer(Scope& scope, std::span<const Value> arguments, IntegerLayout layout);

}  // namespace naru::broker
