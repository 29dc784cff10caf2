// broker/text/version_order.cpp
#include "broker/text/version_order.hpp"

#include <compare>
#include <utility>

namespace naru::broker {
namespace {

struct VersionParts {
  VersionForm form = VersionForm::none;
  BytesView numbers{}, suffix{};  // Of v1.10.0-rc1: "1.10.0" and "-rc1".
};

bool has_digit_at(BytesView text, std::size_t at) {
  return at < text.size() && text[at] >= '0' && text[at] <= '9';
}

// Returns true for -rc1 or +build5, but not for the rest of 1.5-2.5, 1.5e3 or 1.5kg.
bool is_version_label(BytesView suffix) {
  if (suffix.size() < 2 || !BytesView{"-~+"}.contains(suffix[0])) return false;
  return (suffix[1] >= 'a' && suffix[1] <= 'z') || (suffix[1] >= 'A' && suffix[1] <= 'Z');
}

VersionParts split_version(BytesView text) {
  const bool has_v = text.starts_with('v') || text.starts_with('V');
  if (has_v) text.remove_prefix(1);
  if (!has_digit_at(text, 0)) return {};
  std::size_t end = 0, dots = 0;
  for (;; ++end, ++dots) {
    while (has_digit_at(text, end)) ++end;
    if (!has_digit_at(text, end + 1) || text[end] != '.') break;
  }
  VersionParts parts{VersionForm::version, text.substr(0, end), text.substr(end)};
  if (dots >= 2 || (dots == 1 && (has_v || is_version_label(parts.suffix)))) return parts;
  if (!parts.suffix.empty()) return {};
  if (!has_v) parts.form = dots == 0 ? VersionForm::integer : VersionForm::decimal;
  return parts;
}

// Removes the leading digits of both texts, and compares them as numbers. No digits count as 0.
std::strong_ordering take_and_compare_digits(BytesView& a, BytesView& b) {
  const auto take = [](BytesView& text) {
    while (text.starts_with('0')) text.remove_prefix(1);
    std::size_t size = 0;
    while (has_digit_at(text, size)) ++size;
    const BytesView digits = text.substr(0, size);
    text.remove_prefix(size);
    return std::pair{size, digits};
  };
  return take(a) <=> take(b);
}

std::strong_ordering compare_version_suffixes(BytesView a, BytesView b) {
  const auto is_release = [](BytesView suffix) {
    return !suffix.starts_with('-') && !suffix.starts_with('~');
  };
  if (is_release(a) != is_release(b)) return is_release(a) <=> is_release(b);
  while (!a.empty() && !b.empty()) {
    if (has_digit_at(a, 0) && has_digit_at(b, 0)) {
      if (const auto order = take_and_compare_digits(a, b); order != 0) return order;
    } else if (a[0] == b[0]) {
      a.remove_prefix(1);
      b.remove_prefix(1);
    } else {
      break;
    }
  }
  return a <=> b;
}

std::strong_ordering compare_version_parts(VersionParts a, VersionParts b) {
  while (!a.numbers.empty() || !b.numbers.empty()) {
    if (const auto order = take_and_compare_digits(a.numbers, b.numbers); order != 0) return order;
    if (!a.numbers.empty()) a.numbers.remove_prefix(1);
    if (!b.numbers.empty()) b.numbers.remove_prefix(1);
  }
  return compare_version_suffixes(a.suffix, b.suffix);
}

}  // namespace

VersionForm version_form(BytesView text) { return split_version(text).form; }

int compare_versions(BytesView a, BytesView b) {
  const VersionParts left = split_version(a), right = split_version(b);
  const bool is_left_text = left.form == VersionForm::none;
  const bool is_right_text = right.form == VersionForm::none;
  const auto order = is_left_text || is_right_text
                         ? std::pair{is_left_text, a} <=> std::pair{is_right_text, b}
                         : compare_version_parts(left, right);
  return order < 0 ? -1 : order > 0 ? 1 : 0;
}

}  // namespace naru::broker
