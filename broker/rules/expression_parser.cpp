#include "broker/rules/expression_parser.hpp"

#include <algorithm>
#include <array>
#include <charconv>

#include "broker/rules/functions.hpp"
#include "broker/text/utf8.hpp"
#include "storage/base/limits.hpp"

namespace naru::broker {

namespace {

using Kind = Value::Kind;

bool is_digit(char c) { return c >= '0' && c <= '9'; }
bool begins_name(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '_' || (c & 0x80) != 0;
}
bool is_in_name(char c) { return begins_name(c) || is_digit(c); }

bool is_word(BytesView text, BytesView word) {
  return std::ranges::equal(
      text, word, [](char a, char b) { return a == b || (a >= 'A' && a <= 'Z' && a + 32 == b); });
}

// Words that are no fields, so that a slip such as `speed and` is told.
constexpr std::array<BytesView, 8> reserved = {"and",  "or", "not", "in",
                                               "like", "is", "as",  "null"};

}  // namespace

using enum Expression::Op;
constexpr ExpressionParser::Operator ExpressionParser::orders[] = {
    {"=", equal},    {"==", equal},    {"!=", unequal}, {"<>", unequal},
    {"<=", at_most}, {">=", at_least}, {"<", below},    {">", above}};
constexpr ExpressionParser::Operator ExpressionParser::sums[] = {{"+", plus}, {"-", less}};
constexpr ExpressionParser::Operator ExpressionParser::products[] = {
    {"*", times}, {"/", over}, {"%", rest}};

ExpressionParser::ExpressionParser(BytesView text, FieldList& fields)
    : text_(text), fields_(fields) {
  if (!is_utf8(text)) fail_at(0, "it is not valid UTF-8");  // Names in it go into JSON.
  next();
}

// ---- tokens ------------------------------------------------------------------------------------

void ExpressionParser::next() {
  last_end_ = token_.at + token_.raw.size();
  while (at_ < text_.size() && (text_[at_] == ' ' || text_[at_] == '\t')) ++at_;
  token_ = {Token::Kind::end, at_, {}};
  if (at_ == text_.size()) return;
  const char c = text_[at_];
  const std::size_t begin = at_;
  const auto run = [&](auto&& belongs) {
    while (at_ < text_.size() && belongs(text_[at_])) ++at_;
  };
  if (c == '\'' || c == '"') return take_quoted(c);
  if (begins_name(c)) {
    token_.kind = Token::Kind::name;
    run(is_in_name);
  } else if (is_digit(c)) {
    token_.kind = Token::Kind::number;
    run([&](char each) {
      const char before = text_[at_ == begin ? at_ : at_ - 1];
      const bool is_exponent = (each == '+' || each == '-') && (before == 'e' || before == 'E');
      return is_in_name(each) || each == '.' || is_exponent;
    });
  } else {
    token_.kind = Token::Kind::symbol;
    const BytesView two = text_.substr(at_, 2);
    const bool is_pair = two == "<=" || two == ">=" || two == "!=" || two == "<>" || two == "==";
    at_ += is_pair ? 2 : 1;
  }
  token_.raw = text_.substr(begin, at_ - begin);
}

void ExpressionParser::take_quoted(char quote) {
  const std::size_t begin = at_++;
  while (true) {
    const std::size_t end = text_.find(quote, at_);
    if (end == BytesView::npos) {
      at_ = text_.size();
      return fail_at(begin, quote == '"' ? "missing closing \"" : "missing closing '");
    }
    at_ = end + 1;
    if (at_ == text_.size() || text_[at_] != quote) break;
    ++at_;  // Two of them are one that is meant.
  }
  token_.kind = quote == '"' ? Token::Kind::quoted_name : Token::Kind::text;
  token_.raw = text_.substr(begin, at_ - begin);
}

Bytes ExpressionParser::unquoted() const {
  if (token_.kind != Token::Kind::text && token_.kind != Token::Kind::quoted_name) {
    return Bytes{token_.raw};
  }
  Bytes said;
  const BytesView inner = token_.raw.substr(1, token_.raw.size() - 2);
  for (std::size_t i = 0; i < inner.size(); ++i) {
    said.push_back(inner[i]);
    if (inner[i] == token_.raw.front()) ++i;
  }
  return said;
}

bool ExpressionParser::take(BytesView symbol) {
  const bool is_bare = token_.kind == Token::Kind::symbol || token_.kind == Token::Kind::name;
  if (fault_ || !is_bare || !is_word(token_.raw, symbol)) return false;
  next();
  return true;
}

void ExpressionParser::fail_at(std::size_t at, Bytes text) {
  if (!fault_) fault_ = TextFault{at, std::move(text)};
}

void ExpressionParser::fail_here(BytesView expected) {
  fail("expected " + Bytes{expected} +
       (at_end() ? Bytes{" here, at the end"} : ", not " + Bytes{token_.raw}));
}

Bytes ExpressionParser::name() {
  if (token_.kind != Token::Kind::name && token_.kind != Token::Kind::quoted_name) {
    fail_here("a name");
  }
  Bytes said = unquoted();
  next();
  return said;
}

void ExpressionParser::end() {
  if (token_.raw == "&" || token_.raw == "|") fail("write 'and' and 'or' in place of && and ||");
  if (!at_end()) fail_here("an operator or the end");
}

// ---- grammar -----------------------------------------------------------------------------------

Expression::Node ExpressionParser::node(Op op, std::size_t begin, std::vector<Node> operands) {
  if (++nodes_ > expression_nodes_max) fail("the expression is too long");
  Node made;
  made.op = op;
  made.begin = begin;
  made.end = last_end_;
  made.reads_zone = std::ranges::any_of(operands, &Node::reads_zone);
  made.operands = std::move(operands);
  return made;
}

Expression ExpressionParser::expression() {
  nodes_ = 0;
  Node root = either();
  return fault_ ? Expression{} : Expression{text_, std::move(root)};
}

Expression::Node ExpressionParser::either() {
  const std::size_t begin = token_.at;
  std::vector<Node> parts;
  parts.push_back(both());
  while (take("or")) parts.push_back(both());
  return parts.size() == 1 ? std::move(parts.front()) : node(Op::either, begin, std::move(parts));
}

Expression::Node ExpressionParser::both() {
  const std::size_t begin = token_.at;
  std::vector<Node> parts;
  parts.push_back(no());
  while (take("and")) parts.push_back(no());
  return parts.size() == 1 ? std::move(parts.front()) : node(Op::both, begin, std::move(parts));
}

Expression::Node ExpressionParser::no() {
  const std::size_t begin = token_.at;
  std::size_t times_no = 0;
  while (take("not")) ++times_no;
  Node inner = order();
  if (times_no > 2) times_no = 2 - times_no % 2;  // Two more change nothing.
  for (; times_no != 0; --times_no) {
    std::vector<Node> operands;
    operands.push_back(std::move(inner));
    inner = node(Op::no, begin, std::move(operands));
  }
  return inner;
}

Expression::Node ExpressionParser::order() {
  const std::size_t begin = token_.at;
  std::vector<Node> sides;
  sides.push_back(sum());
  for (const Operator& each : orders) {
    if (!take(each.symbol)) continue;
    sides.push_back(sum());
    return node(each.op, begin, std::move(sides));
  }
  if (take("is")) {
    const bool is_not = take("not");
    if (!take("null")) fail_here("null");
    sides.emplace_back();
    return node(is_not ? Op::unequal : Op::equal, begin, std::move(sides));
  }
  const bool is_not = take("not");
  if (take("like")) {
    if (token_.kind != Token::Kind::text) fail_here("a pattern in single quotes");
    sides.push_back(value());
    sides = {node(Op::like, begin, std::move(sides))};
  } else if (take("in")) {
    if (!take("(")) fail_here("a list in parentheses");
    for (Node& each : list()) sides.push_back(std::move(each));
    sides = {node(Op::in, begin, std::move(sides))};
  } else if (is_not) {
    fail_here("like or in after not");
  }
  return is_not ? node(Op::no, begin, std::move(sides)) : std::move(sides.front());
}

// Parts with operators of one rank between them; the left ones bind first.
Expression::Node ExpressionParser::chain(std::span<const Operator> operators,
                                         Node (ExpressionParser::*part)()) {
  const std::size_t begin = token_.at;
  Node left = (this->*part)();
  while (true) {
    const auto found =
        std::ranges::find_if(operators, [this](const Operator& each) { return take(each.symbol); });
    if (found == operators.end()) return left;
    std::vector<Node> sides;
    sides.push_back(std::move(left));
    sides.push_back((this->*part)());
    left = node(found->op, begin, std::move(sides));
  }
}

Expression::Node ExpressionParser::sum() { return chain(sums, &ExpressionParser::product); }
Expression::Node ExpressionParser::product() { return chain(products, &ExpressionParser::sign); }

Expression::Node ExpressionParser::sign() {
  const std::size_t begin = token_.at;
  std::size_t times_minus = 0;
  while (take("-")) ++times_minus;
  Node inner = value();
  if (times_minus % 2 == 0) return inner;
  std::vector<Node> operands;
  operands.push_back(std::move(inner));
  return node(Op::minus, begin, std::move(operands));
}

Expression::Node ExpressionParser::value() {
  const std::size_t begin = token_.at;
  if (depth_ == expression_depth_max) fail("parentheses are nested too deeply");
  if (fault_) return {};
  if (take("(")) {
    ++depth_;
    Node inner = either();
    --depth_;
    if (!take(")")) fail_here(")");
    return inner;
  }
  Node made;
  switch (token_.kind) {
    case Token::Kind::text: made.text = unquoted(); break;
    case Token::Kind::number:
      made.value = number();
      if (needs_digits(made.value)) made.text = made.value.text;
      made.value.text = {};  // It points into the line, which the expression outlives.
      break;
    case Token::Kind::name: return word();
    case Token::Kind::quoted_name: return field(begin);
    case Token::Kind::symbol:
    case Token::Kind::end: fail_here("a value"); return {};
  }
  if (token_.kind == Token::Kind::text) made.value.kind = Kind::text;
  next();
  made.begin = begin;
  made.end = last_end_;
  return made;
}

Value ExpressionParser::number() {
  Texts none;
  const Value read = value_of(whole_json(token_.raw), none);
  if (!read.is_number()) fail(Bytes{token_.raw} + " is not a valid number");
  return read;
}

Expression::Node ExpressionParser::word() {
  struct Word {
    BytesView text;
    Op op;
    Value value;
  };
  const Word words[] = {{"true", Op::constant, Value::of(true)},
                        {"false", Op::constant, Value::of(false)},
                        {"null", Op::constant, {}},
                        {"client_id", Op::client_id, {}},
                        {"username", Op::username, {}},
                        {"qos", Op::qos, {}},
                        {"retain", Op::retain, {}}};
  const std::size_t begin = token_.at;
  const std::size_t behind = text_.find_first_not_of(" \t", at_);
  if (behind != BytesView::npos && text_[behind] == '(') return steps(call(begin));
  if (take("topic")) {
    fields_.ask_message();
    return topic(begin);
  }
  for (const Word& each : words) {
    if (!take(each.text)) continue;
    Node made = node(each.op, begin, {});
    made.value = each.value;
    if (each.op != Op::constant) fields_.ask_message();
    if (each.op == Op::username) fields_.ask_username();
    return made;
  }
  const auto is_this = [this](BytesView each) { return is_word(token_.raw, each); };
  if (std::ranges::any_of(reserved, is_this)) fail_here("a value");
  return field(begin);
}

// A function that is always asked for all of its arguments, or one of the two that are not.
Expression::Node ExpressionParser::call(std::size_t begin) {
  const BytesView called = token_.raw;
  const FunctionRow* const function = find_function(called);
  const Op op = called == "if" ? Op::choose : called == "coalesce" ? Op::first : Op::call;
  if (op == Op::call && function == nullptr) fail("there is no function " + Bytes{called} + "()");
  const bool needs_device = function != nullptr && function->needs_device;
  if (needs_device && !fields_.allows_device_functions()) {
    fail(Bytes{called} +
         "() is available only in conditions on a device's state, such as alerts and guards");
  }
  if (fault_) return {};
  next();
  next();
  std::vector<Node> arguments = list();
  const std::size_t least = op == Op::choose ? 3 : op == Op::first ? 1 : function->least();
  const std::size_t most = op == Op::choose ? 3 : op == Op::first ? 32 : function->most();
  if (arguments.size() < least || arguments.size() > most) {
    const BytesView usage = op == Op::choose  ? "if(CONDITION, THEN, ELSE)"
                            : op == Op::first ? "coalesce(VALUE, ...)"
                                              : function->usage;
    fail_at(begin, "write " + Bytes{usage});
  }
  const Node* const last = arguments.empty() ? nullptr : &arguments.back();
  const bool is_text = last != nullptr && last->op == constant && last->value.kind == Kind::text;
  const Bytes why = fault_of_last(called, is_text ? &last->text : nullptr);
  if (!why.empty()) fail_at(begin, why);
  if (called == "lookup" && !arguments.empty()) fields_.ask_column(arguments.front().text);
  if (called == "property" && is_text) fields_.ask_property(last->text);
  Node made = node(op, begin, std::move(arguments));
  made.function = function;
  if (function != nullptr && function->reads_message) fields_.ask_message();
  if (needs_device && !fault_) {
    const Node& named = made.operands.front();
    const Bytes* const fixed_name = named.op == constant ? &named.text : nullptr;
    if (called == "in_zone") {
      fields_.ask_zone(fixed_name);
      made.reads_zone = true;
    } else {
      fields_.ask_tag(fixed_name);
    }
  }
  return made;
}

// Behind its '(' up to its ')'.
std::vector<Expression::Node> ExpressionParser::list() {
  std::vector<Node> all;
  if (take(")")) return all;
  ++depth_;
  do {
    all.push_back(either());
  } while (take(","));
  --depth_;
  if (!take(")")) fail_here(", or )");
  return all;
}

// Behind its '[' up to its ']'.
std::size_t ExpressionParser::place_in_brackets() {
  std::size_t place = 0;
  const char* const end = token_.raw.data() + token_.raw.size();
  const auto read = std::from_chars(token_.raw.data(), end, place);
  if (token_.raw.empty() || read.ec != std::errc{} || read.ptr != end) {
    fail_here("a number, from 0");
  }
  next();
  if (!take("]")) fail_here("]");
  return place;
}

Expression::Node ExpressionParser::topic(std::size_t begin) {
  if (text_.substr(token_.at).starts_with("[-")) return steps(node(Op::topic, begin, {}));
  if (!take("[")) return node(Op::topic, begin, {});
  const std::size_t level = place_in_brackets();
  if (level >= limits::topic_levels) fail_at(begin, "the topic level is too large");
  Node made = node(Op::topic_level, begin, {});
  made.place = level;
  return made;
}

Expression::Node ExpressionParser::field(std::size_t begin) {
  JsonPath path;
  const bool is_whole = token_.kind == Token::Kind::name && token_.raw == "payload";
  if (is_whole) next();
  if (!is_whole) path.emplace_back(name());
  while (!fault_) {
    if (take(".")) {
      path.emplace_back(name());
    } else if (take_fixed_index()) {
      path.emplace_back(place_in_brackets());
    } else {
      break;
    }
  }
  if (path.size() > scan_depth_max) fail_at(begin, "the field is nested too deeply");
  Node made = node(Op::field, begin, {});
  made.place = fields_.place_of(std::move(path));
  if (fields_.paths().size() > scan_paths_max) {
    fail_at(begin, "a rule can use " + std::to_string(scan_paths_max) + " fields at most");
  }
  return steps(std::move(made));
}

// Takes a '[' if only a number follows. The scanner finds such an element without a second pass.
bool ExpressionParser::take_fixed_index() {
  const std::size_t after = text_.find_first_not_of("0123456789. \t", at_);
  return (after == BytesView::npos || text_[after] == ']') && take("[");
}

// The indexes and member names after a computed value.
Expression::Node ExpressionParser::steps(Node base) {
  for (const std::size_t begin = base.begin;;) {
    const bool is_member = take(".");
    if (!is_member && !take("[")) return base;
    std::vector<Node> operands;
    operands.push_back(std::move(base));
    Bytes member_name = is_member ? name() : Bytes{};
    if (!is_member) {
      ++depth_;
      operands.push_back(sum());
      --depth_;
      if (!take("]")) fail_here("]");
    }
    base = node(is_member ? Op::member : Op::element, begin, std::move(operands));
    base.text = std::move(member_name);
  }
}

std::optional<TextFault> parse_whole(BytesView text, FieldList& fields,
                                     std::optional<Expression>& out) {
  ExpressionParser parser{text, fields};
  out = parser.expression();
  parser.end();
  return parser.fault();
}

}  // namespace naru::broker
