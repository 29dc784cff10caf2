#include "broker/rules/value.hpp"

#include <array>
#include <charconv>
#include <cmath>
#include <limits>

#include "broker/text/json/number_text.hpp"
#include "broker/text/number_notation.hpp"
#include "broker/text/version_order.hpp"

namespace naru::broker {

using Kind = Value::Kind;

namespace {

constexpr std::array<BytesView, 6> kind_names = {"null",     "true or false", "a number",
                                                 "a number", "text",          "an object or array"};

Value read_number(BytesView raw) {
  const char* const end = raw.data() + raw.size();
  Value value;
  value.text = raw;
  const auto whole = std::from_chars(raw.data(), end, value.integer);
  if (whole.ec == std::errc{} && whole.ptr == end) {
    value.kind = Kind::integer;
    return value;
  }
  value.integer = 0;
  value.real = nearest_double(raw);
  value.kind = Kind::real;
  return value;
}

template <class Number>
void append_number(Bytes& out, Number number) {
  std::array<char, 32> digits{};
  const auto written = std::to_chars(digits.data(), digits.data() + digits.size(), number);
  out.append(digits.data(), written.ptr);
}

int sign(auto a, auto b) { return a < b ? -1 : a > b ? 1 : 0; }

// Different long integers can round to the same double, so their digits decide. Fractions compare
// as doubles: a device may write 0.1 as 0.10000000000000001.
int order_of_numbers(const Value& a, const Value& b) {
  if (a.kind == Kind::integer && b.kind == Kind::integer) return sign(a.integer, b.integer);
  const int order = sign(a.number(), b.number());
  if (order != 0 || !((is_integer(a) && is_integer(b)) || std::isinf(a.number()))) return order;
  Bytes left, right;
  append_plain(left, a);
  append_plain(right, b);
  return compare_number_texts(left, right);
}

int order_of_texts(BytesView a, BytesView b) {
  return are_versions(a, b) ? compare_versions(a, b) : sign(a.compare(b), 0);
}

}  // namespace

Value Value::of(double real) {
  if (!std::isfinite(real)) return {};
  return {Kind::real, false, 0, real, {}};
}

BytesView name(Kind kind) { return kind_names[static_cast<std::size_t>(kind)]; }

Value value_of(const JsonSpan& span, Texts& texts) {
  switch (span.kind) {
    case JsonSpan::Kind::missing:
    case JsonSpan::Kind::null: return {};
    case JsonSpan::Kind::boolean: return Value::of(span.raw == "true");
    case JsonSpan::Kind::number: return read_number(span.raw);
    case JsonSpan::Kind::text: {
      const bool has_escapes = span.raw.find('\\') != BytesView::npos;
      Bytes none;
      return Value::of(has_escapes ? said(span, texts.make()) : said(span, none));
    }
    case JsonSpan::Kind::array:
    case JsonSpan::Kind::object: return {Kind::json, false, 0, 0, span.raw};
  }
  return {};
}

Value number_in_cell(const Value& value) {
  // 7,5 has a decimal comma, and 1,200.25 a decimal point. 7,500 is ambiguous, so it stays text.
  if (value.is_cell && value.text.find(',') != BytesView::npos) {
    const auto by_comma = plain_number(value.text, DecimalMark::comma);
    const auto by_point = plain_number(value.text, DecimalMark::point);
    if (by_comma && !by_point) return Value::of(nearest_double(*by_comma));
    if (by_point && !by_comma) return Value::of(nearest_double(*by_point));
    return value;
  }
  const bool is_number = value.is_cell && !value.text.empty() &&
                         value.text.find_first_not_of("0123456789+-.eE") == BytesView::npos &&
                         is_json(value.text);
  return is_number ? read_number(value.text) : value;
}

bool is_integer(const Value& value) {
  if (value.kind != Kind::real) return value.kind == Kind::integer;
  return !value.text.empty() && is_integer_text(value.text);
}

bool needs_digits(const Value& value) {
  if (value.kind != Kind::real || value.text.empty()) return false;
  if (is_integer(value) || std::isinf(value.real)) return true;
  Bytes shortest;
  append_number(shortest, value.real);
  return compare_number_texts(value.text, shortest) != 0;
}

Value negated(const Value& number, Texts& texts) {
  const bool is_int64 = number.kind == Kind::integer;
  if (is_int64 && number.integer != std::numeric_limits<std::int64_t>::min()) {
    return Value::of(-number.integer);
  }
  if (!is_int64 && !needs_digits(number)) return Value::of(0.0 - number.real);
  Bytes& digits = texts.make();
  if (is_int64 || number.text.starts_with('-')) {
    append_plain(digits, number);
    return read_number(BytesView{digits}.substr(1));
  }
  return read_number(digits.append("-").append(number.text));
}

bool is_equal(const Value& a, const Value& b) {
  if (a.is_number() && b.is_number()) return order_of(a, b) == 0;
  if (a.kind != b.kind) return false;
  return a.truth == b.truth && a.text == b.text;
}

std::optional<int> order_of(const Value& a, const Value& b) {
  if (a.is_number() && b.is_number()) return order_of_numbers(a, b);
  if (a.kind == Kind::text && b.kind == Kind::text) return order_of_texts(a.text, b.text);
  return std::nullopt;
}

void append_plain(Bytes& out, const Value& value) {
  switch (value.kind) {
    case Kind::null: out += "null"; break;
    case Kind::boolean: out += value.truth ? "true" : "false"; break;
    case Kind::integer:
    case Kind::real:
      if (!value.text.empty()) {
        out += value.text;
      } else if (value.kind == Kind::integer) {
        append_number(out, value.integer);
      } else {
        append_number(out, value.real);
      }
      break;
    case Kind::text:
    case Kind::json: out += value.text; break;
  }
}

void append_json(Bytes& out, const Value& value) {
  value.kind == Kind::text ? append_json_text(out, value.text) : append_plain(out, value);
}

}  // namespace naru::broker
