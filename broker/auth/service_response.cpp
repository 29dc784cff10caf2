#include "broker/auth/service_response.hpp"

#include <algorithm>
#include <array>

#include "broker/text/ascii_case.hpp"
#include "broker/text/json/json_scan.hpp"

namespace naru::broker {

namespace {

constexpr BytesView body_blanks = " \t\r\n";
constexpr auto decision_fields = std::to_array<BytesView>({"result", "ok", "allow", "allowed"});
// "ignore" and "next" defer to the next method of authentication, and Naru has none.
constexpr auto denial_words =
    std::to_array<BytesView>({"deny", "denied", "false", "ignore", "next"});

bool is_denial_word(BytesView word) {
  return std::ranges::find(denial_words, ascii_lower(word)) != denial_words.end();
}

Bytes member_name(const JsonWalk::Entry& member) {
  Bytes scratch;
  return ascii_lower(said({.kind = JsonSpan::Kind::text, .raw = member.name}, scratch));
}

// Returns true for false, a denial word, and an object with an "error" that is not empty.
bool is_denial_value(const JsonSpan& value) {
  Bytes scratch;
  if (value.kind == JsonSpan::Kind::text) return is_denial_word(said(value, scratch));
  if (value.kind != JsonSpan::Kind::object) return value.raw == "false";
  JsonWalk::Entry member;
  for (JsonWalk walk{value.raw}; walk.next(member);) {
    const BytesView raw = member.value.raw;
    if (member_name(member) == "error" && raw != "null" && raw != "false" && raw != "\"\"") {
      return true;
    }
  }
  return false;
}

bool object_denies(BytesView object) {
  // One badly encoded message in the object must not hide its denial.
  if (!is_json(object)) return ascii_lower(object).find("deny") != Bytes::npos;
  JsonWalk::Entry member;
  for (JsonWalk walk{object}; walk.next(member);) {
    const bool is_decision =
        std::ranges::find(decision_fields, member_name(member)) != decision_fields.end();
    if (is_decision && is_denial_value(member.value)) return true;
  }
  return false;
}

// Tests the first word, with or without quotes.
bool text_denies(BytesView text) {
  if (text.starts_with('"')) text.remove_prefix(1);
  return is_denial_word(text.substr(0, text.find_first_of(" \t\r\n\":")));
}

}  // namespace

BodyVerdict read_body_verdict(BytesView body, bool is_truncated) {
  constexpr BytesView byte_order_mark = "\xef\xbb\xbf";
  if (body.starts_with(byte_order_mark)) body.remove_prefix(byte_order_mark.size());
  body.remove_prefix(std::min(body.find_first_not_of(body_blanks), body.size()));
  const bool is_object = body.starts_with('{');
  if (is_object && is_truncated) return BodyVerdict::unknown;
  const bool denies = is_object ? object_denies(body) : text_denies(body);
  return denies ? BodyVerdict::denial : BodyVerdict::no_denial;
}

}  // namespace naru::broker
