#include "broker/bridge/topic_rule.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <utility>

#include "broker/mqtt/topics.hpp"
#include "broker/text/take_until.hpp"

namespace naru::broker {

namespace {

constexpr std::array<std::pair<BytesView, TopicRule::Direction>, 3> directions = {{
    {"out", TopicRule::Direction::out},
    {"in", TopicRule::Direction::in},
    {"both", TopicRule::Direction::both},
}};

// Behind the pattern, which may be '#', a word that begins so is a comment, as in mosquitto.
BytesView take_next(BytesView& text) {
  const BytesView word = take_word(text);
  if (!word.starts_with('#')) return word;
  text = {};
  return {};
}

bool is_keyword(BytesView word, BytesView name) {
  return std::ranges::equal(word, name, [](char a, char b) { return (a | 0x20) == b; });
}

BytesView unquoted(BytesView word) { return word == "\"\"" ? BytesView{} : word; }

BytesView take_pattern(BytesView& text) {
  text.remove_prefix(std::min(text.find_first_not_of(" \t"), text.size()));
  const std::size_t close = text.starts_with('"') ? text.find('"', 1) : BytesView::npos;
  if (close == BytesView::npos) return take_word(text);
  const BytesView pattern = text.substr(1, close - 1);
  text.remove_prefix(close + 1);
  return pattern;
}

// Removes "$share/GROUP/" from the front of a pattern or prefix, and returns it.
Bytes take_share(Bytes& text) {
  const std::size_t slash = text.find('/', mqtt::share_prefix.size());
  if (!mqtt::is_shared(text) || slash == Bytes::npos) return {};
  Bytes share = text.substr(0, slash + 1);
  text.erase(0, share.size());
  return share;
}

// A shared subscription cannot have No Local. So the local one of a rule that also leads in is not
// shared, or each incoming message would go out again.
void split_off_shares(TopicRule& rule) {
  const Bytes common = take_share(rule.pattern);
  rule.local_share = take_share(rule.local_prefix);
  rule.remote_share = take_share(rule.remote_prefix);
  if (rule.local_share.empty()) rule.local_share = common;
  if (rule.remote_share.empty()) rule.remote_share = common;
  if (rule.leads_from(Side::remote)) rule.local_share.clear();
}

Error fault(BytesView word, BytesView what) {
  return {Errc::invalid, "'" + Bytes{word} + "' " + Bytes{what}};
}

Result<void> check(const TopicRule& rule) {
  for (const Side side : {Side::local, Side::remote}) {
    const Bytes& prefix = rule.prefix(side);
    if (prefix.find_first_of("+#") != Bytes::npos) {
      return fault(prefix, "has a wildcard: prefixes are plain text");
    }
    const Bytes filter = rule.filter(side);
    if (filter.empty()) {
      return Error{Errc::invalid, "the pattern \"\" needs both prefixes: they are the topics"};
    }
    if (!mqtt::valid_filter(filter) || mqtt::is_shared(prefix + rule.pattern)) {
      return fault(filter, "is not a valid topic filter for a bridge");
    }
  }
  return {};
}

}  // namespace

Result<TopicRule> TopicRule::parse(BytesView text, Bytes* doubt) {
  TopicRule rule;
  rule.pattern = take_pattern(text);
  if (rule.pattern.starts_with('"')) return fault(rule.pattern, "has no closing quote");
  if (const BytesView word = take_next(text); !word.empty()) {
    bool known = false;
    for (const auto& [name, direction] : directions) {
      if (!is_keyword(word, name)) continue;
      rule.direction = direction;
      known = true;
    }
    if (!known) return fault(word, "is not a valid direction: use out, in or both");
  }
  if (const BytesView word = take_next(text); !word.empty()) {
    unsigned qos = 0;  // Like mosquitto, it takes a word that is no number for 0.
    const char* const end = std::from_chars(word.begin(), word.end(), qos).ptr;
    if (qos > 2) return fault(word, "is not a valid QoS: use 0, 1 or 2");
    rule.qos = static_cast<mqtt::Qos>(qos);
    if (end != word.end() && doubt != nullptr) {
      *doubt = fault(word, "is in the place of the QoS and counts as ").text + std::to_string(qos);
    }
  } else if (doubt != nullptr) {
    *doubt =
        "a line without a QoS has QoS 0, and loses the messages of an outage; add 1 after the "
        "direction to queue them";
  }
  rule.local_prefix = unquoted(take_next(text));
  rule.remote_prefix = unquoted(take_next(text));  // What follows it counts for nothing.
  split_off_shares(rule);
  const auto checked = check(rule);
  if (!checked) return checked.error();
  return rule;
}

std::optional<Bytes> map_topic(const std::vector<TopicRule>& rules, Side from, BytesView topic) {
  for (const TopicRule& rule : rules) {
    if (!rule.leads_from(from) || !mqtt::filter_matches(rule.filter(from), topic)) continue;
    Bytes mapped = rule.prefix(other(from)) + Bytes{topic.substr(rule.prefix(from).size())};
    // Removing a prefix must not turn "site/$aws/..." into a reserved topic, which the publisher's
    // own broker would have refused. A wildcard does not match a leading '$' (MQTT-4.7.2-1).
    if (!mapped.starts_with('$') || mqtt::filter_matches(rule.filter(other(from)), mapped)) {
      return mapped;
    }
  }
  return std::nullopt;
}

}  // namespace naru::broker
