// broker/rules/value.hpp
//
// Value is what an expression of a rule works with. This file says what `null` means; nothing else
// decides that.
//
//   null is a field that is not there, JSON's null, and whatever is computed from null:
//     + - * / % < <= > >= like, functions   null, where an operand is null
//     = != in                               null is a value like others: null = null is true
//     and or not                            unknown: `false and null` is false, `true or null` is
//                                           true, all else with null is null
//     where                                 takes a message only where it is true
//     select                                writes null
//     ${...} of a template                  cannot be filled: a dead letter
//   An operand that is there and of another kind than the operation takes is a fault, which makes
//   a dead letter; = != in compare what is of different kinds as different.
//
// Sans-IO; a value that points into the message, the expression or Texts. Lives on any thread.
#pragma once

#include <cstdint>
#include <list>
#include <optional>

#include "broker/text/json/json_scan.hpp"
#include "storage/base/bytes.hpp"

namespace naru::broker {

struct Value {
  enum class Kind : std::uint8_t { null, boolean, integer, real, text, json };
  Kind kind = Kind::null;
  bool truth = false;
  std::int64_t integer = 0;
  double real = 0;
  BytesView text;  // Of a text: what it says. Of json, an object or array, and of a number that was
                   // read: as it was written.
  bool is_cell = false;  // Set for a text from a lookup table; see number_in_cell().

  static Value of(bool truth) { return {Kind::boolean, truth, 0, 0, {}}; }
  static Value of(std::int64_t integer) { return {Kind::integer, false, integer, 0, {}}; }
  static Value of(double real);  // What is no finite number is null.
  static Value of(BytesView text) { return {Kind::text, false, 0, 0, text}; }

  bool is_null() const { return kind == Kind::null; }
  bool is_number() const { return kind == Kind::integer || kind == Kind::real; }
  double number() const { return kind == Kind::integer ? static_cast<double>(integer) : real; }
};

// "text", "a number" and so on, for messages.
BytesView name(Value::Kind kind);

// Texts that an evaluation makes. They stay where they are as long as it lasts.
class Texts {
 public:
  Bytes& make() { return texts_.emplace_back(); }

 private:
  std::list<Bytes> texts_;
};

Value value_of(const JsonSpan& span, Texts& texts);

// A spreadsheet does not say whether a cell is a number. So a table's text such as "80" stays text,
// but counts as a number where one is needed. Returns that number, or else the value unchanged.
Value number_in_cell(const Value& value);

// Returns true for a number of any length that has neither a fraction nor an exponent.
bool is_integer(const Value& value);
// Returns true for a number that would lose digits if it were written from `real`.
bool needs_digits(const Value& value);
// Changes the sign and keeps every digit. REQUIRES: a number.
Value negated(const Value& number, Texts& texts);

bool is_equal(const Value& a, const Value& b);
// Below, at or above zero. Nothing: they are of kinds that have no order between them.
std::optional<int> order_of(const Value& a, const Value& b);

void append_json(Bytes& out, const Value& value);
// As a template writes it: a text without quotes. REQUIRES: not null.
void append_plain(Bytes& out, const Value& value);

}  // namespace naru::broker
