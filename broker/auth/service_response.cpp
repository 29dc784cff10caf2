#include "broker/auth/service_response.hpp"

#include <algorithm>
#include <array>

#include "broker/text/ascii_case.hpp"
#include "broker/text/json/json_scan.hpp"
#include "broker/text/parse_number.hpp"

namespace naru::broker {

namespace {

constexpr BytesView body_blanks = " \t\r\n";
constexpr auto decision_fields = std::to_array<BytesView>(
    {"result", "ok", "allow", "allowed", "success", "authenticated", "authorized"});
constexpr auto approval_words =
    std::to_array<BytesView>({"ok", "allow", "allowed", "true", "1", "yes", "success", "accept",
                              "accepted", "granted", "authenticated", "authorized"});
// "ignore" and "next" defer to the next method of authentication, and Naru has none.
constexpr auto denial_words =
    std::to_array<BytesView>({"deny", "denied", "false", "ignore", "next"});

BodyVerdict text_verdict(BytesView text) {
  const Bytes lower = ascii_lower(text);
  const BytesView word = BytesView{lower}.substr(0, lower.find_first_of(" \t\r\n\":"));
  if (std::ranges::count(denial_words, word) != 0) return BodyVerdict::denial;
  // A service for RabbitMQ lists the user's tags after "allow".
  const bool allows =
      lower.starts_with("allow ") || std::ranges::count(approval_words, BytesView{lower}) != 0;
  return allows ? BodyVerdict::approval : BodyVerdict::unknown;
}

Bytes member_name(const JsonWalk::Entry& member) {
  Bytes scratch;
  return ascii_lower(said({.kind = JsonSpan::Kind::text, .raw = member.name}, scratch));
}

bool has_error_member(BytesView object) {
  JsonWalk::Entry member;
  for (JsonWalk walk{object}; walk.next(member);) {
    const BytesView raw = member.value.raw;
    if (member_name(member) == "error" && raw != "null" && raw != "false" && raw != "\"\"") {
      return true;
    }
  }
  return false;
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

BodyVerdict decision_verdict(const JsonSpan& value) {
  if (value.kind == JsonSpan::Kind::object)
    return has_error_member(value.raw) ? BodyVerdict::denial : BodyVerdict::approval;
  Bytes scratch;
  return text_verdict(value.kind == JsonSpan::Kind::text ? said(value, scratch) : value.raw);
}

// Every decision must allow. An object without one leaves the decision to the status.
BodyVerdict object_verdict(BytesView object) {
  // One badly encoded message in the object must not hide its denial.
  if (!is_json(object))
    return ascii_lower(object).find("deny") != Bytes::npos ? BodyVerdict::denial
                                                           : BodyVerdict::unknown;
  bool has_decision = false;
  bool is_unclear = false;
  JsonWalk::Entry member;
  for (JsonWalk walk{object}; walk.next(member);) {
    const Bytes name = member_name(member);
    if (name == "topics" && member.value.kind == JsonSpan::Kind::array &&
        has_rejected_topic(member.value.raw))
      return BodyVerdict::denial;
    if (std::ranges::count(decision_fields, BytesView{name}) == 0) continue;
    const BodyVerdict verdict = decision_verdict(member.value);
    if (verdict == BodyVerdict::denial) return verdict;
    has_decision = true;
    is_unclear = is_unclear || verdict == BodyVerdict::unknown;
  }
  if (!has_decision && has_error_member(object)) return BodyVerdict::denial;
  return is_unclear ? BodyVerdict::unknown : BodyVerdict::approval;
}

}  // namespace

BodyVerdict read_body_verdict(BytesView body, bool is_truncated) {
  constexpr BytesView byte_order_mark = "\xef\xbb\xbf";
  if (body.starts_with(byte_order_mark)) body.remove_prefix(byte_order_mark.size());
  body.remove_prefix(std::min(body.find_first_not_of(body_blanks), body.size()));
  body = body.substr(0, body.find_last_not_of(body_blanks) + 1);
  if (is_truncated) return BodyVerdict::unknown;
  if (body.empty()) return BodyVerdict::approval;
  if (body.starts_with('{')) return object_verdict(body);
  if (body.starts_with('"')) body.remove_prefix(1);
  if (body.ends_with('"')) body.remove_suffix(1);
  return text_verdict(body);
}

}  // namespace naru::broker
