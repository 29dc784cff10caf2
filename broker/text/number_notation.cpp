// broker/text/number_notation.cpp
#include "broker/text/number_notation.hpp"

#include <algorithm>
#include <array>

#include "broker/text/take_prefix.hpp"

namespace naru::broker {
namespace {

BytesView take_digit_run(BytesView& text) {
  const BytesView digits = text.substr(0, text.find_first_not_of("0123456789"));
  text.remove_prefix(digits.size());
  return digits;
}

// A plain space is no separator here: "123 456" is more often a plate or a phone number.
bool take_thousands_separator(BytesView& text, DecimalMark mark) {
  const auto separators = std::to_array<BytesView>(
      {mark == DecimalMark::point ? "," : ".", "'", "\u2019", "\u00a0", "\u202f"});
  return std::ranges::any_of(separators, [&](BytesView each) { return take_prefix(text, each); });
}

}  // namespace

std::optional<Bytes> plain_number(BytesView text, DecimalMark mark) {
  Bytes number = take_prefix(text, "-") || take_prefix(text, "\u2212") ? "-" : "";
  const BytesView first = take_digit_run(text);
  if (first.empty() || (first.size() > 1 && first.front() == '0')) return std::nullopt;
  number += first;
  while (first.size() <= 3 && first != "0" && take_thousands_separator(text, mark)) {
    const BytesView group = take_digit_run(text);
    if (group.size() != 3) return std::nullopt;
    number += group;
  }
  if (take_prefix(text, mark == DecimalMark::point ? "." : ",")) {
    const BytesView fraction = take_digit_run(text);
    if (fraction.empty()) return std::nullopt;
    number.append(".").append(fraction);
  }
  const BytesView exponent = text;
  if (take_prefix(text, "e") || take_prefix(text, "E")) {
    if (!take_prefix(text, "-")) take_prefix(text, "+");
    if (take_digit_run(text).empty()) return std::nullopt;
  }
  if (!text.empty()) return std::nullopt;
  return number.append(exponent);
}

}  // namespace naru::broker
