#include "broker/rules/value.hpp"

#include <array>
#include <charconv>
#include <cmath>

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
  const auto read = std::from_chars(raw.data(), end, value.real);
  value.kind = Kind::real;
  if (read.ec != std::errc{} || !std::isfinite(value.real)) return {};  // Beyond any double.
  return value;
}

template <class Number>
void append_number(Bytes& out, Number number) {
  std::array<char, 32> digits{};
  const auto written = std::to_chars(digits.data(), digits.data() + digits.size(), number);
  out.append(digits.data(), written.ptr);
}

int sign(auto a, auto b) { return a < b ? -1 : a > b ? 1 : 0; }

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

bool is_equal(const Value& a, const Value& b) {
  if (a.is_number() && b.is_number()) return order_of(a, b) == 0;
  if (a.kind != b.kind) return false;
  return a.truth == b.truth && a.text == b.text;
}

std::optional<int> order_of(const Value& a, const Value& b) {
  if (a.kind == Kind::integer && b.kind == Kind::integer) return sign(a.integer, b.integer);
  if (a.is_number() && b.is_number()) return sign(a.number(), b.number());
  if (a.kind == Kind::text && b.kind == Kind::text) return sign(a.text.compare(b.text), 0);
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
