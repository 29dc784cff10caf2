// broker/config/definition_doubts.cpp
#include "broker/config/definition_doubts.hpp"

#include <algorithm>

#include "broker/config/config_line.hpp"
#include "broker/rules/expression_parser.hpp"
#include "broker/rules/order_doubts.hpp"
#include "broker/rules/payload/state_schema.hpp"
#include "broker/rules/rule.hpp"
#include "broker/text/parse_number.hpp"
#include "broker/text/take_until.hpp"

namespace naru::broker {
namespace {

using Doubts = std::vector<std::string>;
using Node = Expression::Node;
using Op = Expression::Op;

bool has_any_of(BytesView text, BytesView characters) {
  return text.find_first_of(characters) != BytesView::npos;
}

// Checks one condition.
class ConditionCheck {
 public:
  ConditionCheck(const char* key, BytesView text, Doubts& doubts)
      : key_(key), text_(text), doubts_(doubts) {}

  void run() {
    FieldList fields;
    fields.allow_device_functions();
    std::optional<Expression> parsed;
    if (text_.empty() || parse_whole(text_, fields, parsed) || !parsed) return;
    const Node& root = parsed->root();
    const bool is_string = root.op == Op::constant && root.value.kind == Value::Kind::text;
    if (is_string || (root.op == Op::field && has_any_of(source_of(root), "<>="))) {
      doubts_.push_back(key_ +
                        ": the quotes make one string or name of the condition; remove them");
    }
    visit(root);
  }

 private:
  BytesView source_of(const Node& node) const {
    return text_.substr(node.begin, node.end - node.begin);
  }

  // Names with digits, dots or underscores are more often fields.
  BytesView word_in(const Node& node) const {
    BytesView word = node.op == Op::field ? source_of(node) : BytesView{};
    if (word.size() > 2 && word.front() == '"' && word.find('"', 1) == word.size() - 1)
      word = word.substr(1, word.size() - 2);
    return has_any_of(word, "0123456789._[\"") ? BytesView{} : word;
  }

  void visit(const Node& node) {
    for (const Node& operand : node.operands) visit(operand);
    if (const auto doubt = doubt_about_order(text_, node)) doubts_.push_back(key_ + ": " + *doubt);
    if (node.op != Op::equal && node.op != Op::unequal && node.op != Op::in) return;
    if (node.operands.front().op == Op::constant) return;
    for (const Node& right : std::span{node.operands}.subspan(1)) {
      const Bytes word{word_in(right)};
      if (word.empty()) continue;
      doubts_.push_back(key_ + ": " + Bytes{source_of(right)} +
                        " is read as a field; for the word, write '" + word + "'");
      return;
    }
  }

  std::string key_;
  BytesView text_;
  Doubts& doubts_;
};

void check_filter(const std::string& filter, Doubts& doubts) {
  if (has_any_of(filter, "*"))
    doubts.emplace_back("from: * is not a wildcard; write + for one level, or # for the rest");
  if (filter.size() > 1 && has_any_of(filter.substr(0, 1), "'\"") && filter.back() == filter[0])
    doubts.emplace_back("from: the quotes are a part of the filter; remove them");
}

// Returns the highest N of the ${topic[N]} in the template.
std::size_t deepest_level(BytesView key) {
  constexpr BytesView opening = "${topic[";
  std::size_t deepest = 0;
  for (auto at = key.find(opening); at != BytesView::npos; at = key.find(opening)) {
    key.remove_prefix(at + opening.size());
    deepest = std::max(deepest, parse_number<std::size_t>(take_until(key, ']')).value_or(0));
  }
  return deepest;
}

void check_key(const std::string& option, BytesView key, const RuleConfig& rule, Doubts& doubts) {
  if (key.empty()) return;
  const bool is_for_many =
      std::ranges::any_of(rule.from, [](BytesView each) { return has_any_of(each, "+#"); });
  if (key.find("${") == BytesView::npos && (is_for_many || has_any_of(key, "{[$"))) {
    doubts.push_back(option + ": every message gets the key " + in_quotes(key) +
                     "; write a value as ${topic[1]}, ${client_id} or ${field}");
  }
  if (key.find(" #") != BytesView::npos)
    doubts.push_back(option +
                     ": the text from # on is a part of the key; give a comment its own line");
  const std::size_t level = deepest_level(key);
  for (const std::string& filter : rule.from) {
    if (filter.ends_with('#') || std::cmp_less_equal(level, std::ranges::count(filter, '/')))
      continue;
    doubts.push_back(option + ": " + in_quotes(filter) + " has no topic[" + std::to_string(level) +
                     "]; levels count from 0");
  }
}

void check_state(const char* key, bool has_state, Doubts& doubts) {
  if (has_state) return;
  doubts.push_back(std::string{key} +
                   ": no rule has 'to $state', so no message of a device is watched; add one");
}

}  // namespace

// `select` can rename the members, so any `transient` counts as the author's decision.
Doubts doubts_about_schema(const RuleConfig& rule) {
  if (rule.to != state_stream || !rule.transient.empty()) return {};
  Doubts doubts;
  const auto add = [&doubts](const std::string& subject, const std::vector<Bytes>& fields) {
    std::string names;
    for (const Bytes& name : fields) names.append(names.empty() ? "" : ", ").append(name);
    if (names.empty()) return;
    doubts.push_back("to: " + subject + " (" + names +
                     ") do not clear each other in the state; if only the latest is true, list "
                     "their fields in 'transient'");
  };
  add("the messages of a top-level oneof", merging_oneof_members(rule.schema.compiled.get()));
  add("the members of a oneof", clearable_oneof_members(rule.schema.compiled.get()));
  add("the reports of a map", merging_maps(rule.schema.compiled.get()));
  return doubts;
}

Doubts doubts_about(const RuleConfig& rule) {
  Doubts doubts;
  for (const std::string& filter : rule.from) check_filter(filter, doubts);
  ConditionCheck{"where", rule.where, doubts}.run();
  ConditionCheck{"each_where", rule.each_where, doubts}.run();
  check_key("key", rule.key, rule, doubts);
  check_key("each_key", rule.each_key, rule, doubts);
  return doubts;
}

Doubts doubts_about(const AlertConfig& alert, bool has_state) {
  Doubts doubts;
  ConditionCheck{"when", alert.when, doubts}.run();
  ConditionCheck{"clear", alert.clear, doubts}.run();
  check_state(alert.when.empty() ? "silent" : "when", has_state, doubts);
  return doubts;
}

Doubts doubts_about(const TripConfig& trip, bool has_state) {
  Doubts doubts;
  ConditionCheck{"begin", trip.begin, doubts}.run();
  ConditionCheck{"end", trip.end, doubts}.run();
  check_state("begin", has_state, doubts);
  return doubts;
}

std::vector<Problem> notices_of_definitions(const Config& config) {
  std::vector<Problem> notices;
  const auto add = [&notices](const char* kind, const auto& section, const Doubts& doubts) {
    for (const std::string& text : doubts) {
      const SourceLine* const place = find_place(section.places, text.substr(0, text.find(':')));
      if (place == nullptr) continue;
      notices.push_back({Problem::Kind::notice, place->file, place->line,
                         std::string{kind} + " " + section.name + ": " + text});
    }
  };
  const bool has_state =
      config.aws_iot || std::ranges::count(config.rules, state_stream, &RuleConfig::to) != 0;
  for (const RuleConfig& rule : config.rules) add("rule", rule, doubts_about(rule));
  for (const AlertConfig& each : config.alerts) add("alert", each, doubts_about(each, has_state));
  for (const TripConfig& each : config.trips) add("trip", each, doubts_about(each, has_state));
  return notices;
}

}  // namespace naru::broker
