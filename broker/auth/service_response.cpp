#include "broker/auth/service_response.hpp"

#include <algorithm>
#include <array>

#include "broker/text/ascii_case.hpp"
#include "broker/text/json/json_scan.hpp"
#include "broker/text/parse_number.hpp"
#include "broker/text/take_prefix.hpp"

namespace naru::broker {

namespace {

constexpr BytesView body_blanks = " \t\r\n";
constexpr auto decision_fields = std::to_array<BytesView>(
    {"result", "ok", "allow", "allowed", "success", "status", "authenticated", "authorized"});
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

// A service for VerneMQ rejects a subscription with "result": "ok" and a failure code as its QoS.
bool has_rejected_topic(BytesView topics) {
  static const std::array<JsonPath, 1> paths = {JsonPath{"qos"}};
  JsonWalk::Entry topic;
  for (JsonWalk walk{topics}; walk.next(topic);) {
    std::array<JsonSpan, 1> qos;
    if (scan_json(topic.value.raw, paths, qos) &&
        parse_number<unsigned>(qos[0].raw).value_or(0) >= 0x80)
      return true;
  }
  return false;
}

bool is_decision_field(BytesView name) {
  if (!take_prefix(name, "is_")) take_prefix(name, "is");
  return std::ranges::count(decision_fields, name) != 0;
}

bool is_empty_error(const JsonSpan& value) {
  using Kind = JsonSpan::Kind;
  if (value.kind == Kind::object || value.kind == Kind::array)
    return value.raw.find_first_not_of(body_blanks, 1) == value.raw.size() - 1;
  return value.raw == "null" || value.raw == "false" || value.raw == "0" || value.raw == "\"\"";
}

// NOLINTNEXTLINE(misc-no-recursion): bounded by scan_depth_max.
bool members_deny(BytesView object) {
  using Kind = JsonSpan::Kind;
  Bytes scratch;
  JsonWalk::Entry member;
  for (JsonWalk walk{object}; walk.next(member);) {
    const Bytes name = member_name(member);
    const JsonSpan& value = member.value;
    if ((name == "error" || name == "errors") && !is_empty_error(value)) return true;
    if (name == "topics" && value.kind == Kind::array && has_rejected_topic(value.raw)) return true;
    if (!is_decision_field(name)) continue;
    if (value.kind == Kind::object && members_deny(value.raw)) return true;
    if (is_denial_word(value.kind == Kind::text ? said(value, scratch) : value.raw)) return true;
  }
  return false;
}

bool object_denies(BytesView object) {
  // One badly encoded message in the object must not hide its denial.
  if (is_json(object)) return members_deny(object);
  const Bytes lower = ascii_lower(object);
  return lower.contains("deny") || lower.contains("error");
}

// The content type does not tell: many frameworks send every text, such as "OK", as text/html.
bool is_html(BytesView text) {
  return text.starts_with('<') || ascii_lower(text).contains("<html");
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
  if (denies) return BodyVerdict::denial;
  return !is_object && is_html(body) ? BodyVerdict::page : BodyVerdict::no_denial;
}

}  // namespace naru::broker
