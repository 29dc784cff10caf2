#include "broker/rules/expression.hpp"

#include <algorithm>

#include <boost/container/small_vector.hpp>

#include "broker/mqtt/https_client_id.hpp"
#include "broker/rules/decoding_functions.hpp"
#include "broker/rules/functions.hpp"

namespace naru::broker {

namespace {

using Node = Expression::Node;
using Op = Expression::Op;
using Kind = Value::Kind;

// % stands for any characters, _ for one. Returns nothing if the match would take more than
// linear time, which needs a long and repetitive pattern.
std::optional<bool> is_like(BytesView text, BytesView pattern) {
  constexpr std::size_t steps_per_byte = 32;
  std::size_t steps_left = steps_per_byte * (text.size() + pattern.size());
  std::size_t at = 0, in = 0;
  std::size_t retry_at = BytesView::npos, retry_in = 0;  // Behind the last %.
  const auto behind_character = [&](std::size_t from) {
    do ++from;
    while (from < text.size() && (text[from] & 0xc0) == 0x80);
    return from;
  };
  while (at < text.size()) {
    if (steps_left-- == 0) return std::nullopt;
    if (in < pattern.size() && pattern[in] == '%') {
      retry_at = at;
      retry_in = ++in;
    } else if (in < pattern.size() && pattern[in] == '_') {
      at = behind_character(at);
      ++in;
    } else if (in < pattern.size() && pattern[in] == text[at]) {
      ++at;
      ++in;
    } else if (retry_at != BytesView::npos) {
      retry_at = at = behind_character(retry_at);
      in = retry_in;
    } else {
      return false;
    }
  }
  return pattern.find_first_not_of('%', in) == BytesView::npos;
}

std::optional<BytesView> topic_level(BytesView topic, std::size_t level) {
  for (; level > 0; --level) {
    const std::size_t slash = topic.find('/');
    if (slash == BytesView::npos) return std::nullopt;
    topic.remove_prefix(slash + 1);
  }
  return topic.substr(0, topic.find('/'));
}

// Integers stay integers, but for a division and for what is too large for them.
Value calculate(Op op, const Value& a, const Value& b) {
  if (a.kind == Kind::integer && b.kind == Kind::integer) {
    std::int64_t exact = 0;
    if (op == Op::plus && !__builtin_add_overflow(a.integer, b.integer, &exact)) {
      return Value::of(exact);
    }
    if (op == Op::less && !__builtin_sub_overflow(a.integer, b.integer, &exact)) {
      return Value::of(exact);
    }
    if (op == Op::times && !__builtin_mul_overflow(a.integer, b.integer, &exact)) {
      return Value::of(exact);
    }
    if (op == Op::rest && b.integer == -1) return Value::of(std::int64_t{0});
    if (op == Op::rest && b.integer != 0) return Value::of(a.integer % b.integer);
  }
  switch (op) {
    case Op::plus: return Value::of(a.number() + b.number());
    case Op::less: return Value::of(a.number() - b.number());
    case Op::times: return Value::of(a.number() * b.number());
    case Op::over: return Value::of(a.number() / b.number());  // By zero: null.
    default: return Value::of(std::fmod(a.number(), b.number()));
  }
}

bool holds(Op op, int order) {
  switch (op) {
    case Op::below: return order < 0;
    case Op::at_most: return order <= 0;
    case Op::above: return order > 0;
    default: return order >= 0;
  }
}

// Returns `value` in the kind in which it is compared with `other`.
Value comparable(const Value& value, const Value& other) {
  if (!value.is_cell) return value;
  return number_in_cell(other).is_number() ? number_in_cell(value) : value;
}

bool is_same_value(const Value& a, const Value& b) {
  if (a.kind == b.kind) return is_equal(a, b);
  return is_equal(comparable(a, b), comparable(b, a));
}

bool is_same_type(const Value& a, const Value& b) {
  if (a.is_number()) return b.is_number();
  return a.kind == b.kind && !a.is_null() &&
         (a.kind != Kind::json || a.text.front() == b.text.front());
}

class Evaluation {
 public:
  Evaluation(BytesView text, Scope& scope) : text_(text), scope_(scope) {}

  Value value(const Node& node) {
    if (scope_.fault) return {};
    switch (node.op) {
      case Op::constant: {
        Value constant = node.value;
        constant.text = node.text;
        return constant;
      }
      case Op::field: return value_of(scope_.fields[node.place], scope_.texts);
      case Op::topic: return Value::of(scope_.message.topic);
      case Op::topic_level: {
        const auto level = topic_level(scope_.message.topic, node.place);
        return level ? Value::of(*level) : Value{};
      }
      case Op::client_id: return Value::of(mqtt::device_of_sender(scope_.message.sender));
      case Op::username:
        return scope_.message.user.empty() ? Value{} : Value::of(scope_.message.user);
      case Op::qos: return Value::of(std::int64_t{scope_.message.qos});
      case Op::retain: return Value::of(scope_.message.retain);
      case Op::no:
      case Op::both:
      case Op::either: return logic(node);
      case Op::minus: return minus(node);
      case Op::plus:
      case Op::less:
      case Op::times:
      case Op::over:
      case Op::rest: return arithmetic(node);
      case Op::like: return like(node);
      case Op::choose: return choose(node);
      case Op::first: return first(node);
      case Op::call: return call(node);
      case Op::element: return element(node);
      case Op::member: return member(node);
      default: return comparison(node);
    }
  }

 private:
  void misfit(const Node& node, const Value& value, BytesView wanted) {
    const BytesView source = text_.substr(node.begin, node.end - node.begin);
    scope_.fail(Bytes{source} + " is " + Bytes{name(value.kind)} + ", not " + Bytes{wanted});
  }

  // What a condition says; nothing: it is not known.
  std::optional<bool> truth(const Node& node) {
    const Value said = value(node);
    if (said.kind == Kind::boolean) return said.truth;
    if (!said.is_null()) misfit(node, said, name(Kind::boolean));
    return std::nullopt;
  }

  Value logic(const Node& node) {
    if (node.op == Op::no) {
      const auto inner = truth(node.operands[0]);
      return inner ? Value::of(!*inner) : Value{};
    }
    const bool decides = node.op == Op::either;  // One such part is enough.
    bool is_known = true;
    for (const Node& each : node.operands) {
      const auto part = truth(each);
      if (scope_.fault) return {};
      if (part == decides) return Value::of(decides);
      is_known = is_known && part;
    }
    return is_known ? Value::of(!decides) : Value{};
  }

  Value number(const Node& node) {
    const Value said = number_in_cell(value(node));
    if (!said.is_number() && !said.is_null()) misfit(node, said, name(Kind::real));
    return said;
  }

  Value minus(const Node& node) {
    const Value inner = number(node.operands[0]);
    return inner.is_number() ? negated(inner, scope_.texts) : Value{};
  }

  Value arithmetic(const Node& node) {
    const Value a = number(node.operands[0]), b = number(node.operands[1]);
    return a.is_number() && b.is_number() && !scope_.fault ? calculate(node.op, a, b) : Value{};
  }

  // For =, != and in. Returns null unless an operand has the type of `a`, or is a test for null.
  Value strict_equality(const Node& node, const Value& a) {
    const auto is_literal_null = [](const Node& each) {
      return each.op == Op::constant && each.value.is_null();
    };
    bool is_known = node.op != Op::in && std::ranges::any_of(node.operands, is_literal_null);
    bool is_found = false, has_odd_field = false;
    for (const Node& each : std::span{node.operands}.subspan(1)) {
      const Value b = value(each);
      const bool fits = is_same_type(comparable(a, b), comparable(b, a)) ||
                        (a.is_null() && is_literal_null(each));
      is_known = is_known || fits;
      is_found = is_found || ((fits || node.op != Op::in) && is_same_value(a, b));
      has_odd_field = has_odd_field || (!fits && node.op == Op::in && each.op != Op::constant);
    }
    if (!is_known || (has_odd_field && !is_found)) return {};
    return Value::of(is_found != (node.op == Op::unequal));
  }

  Value comparison(const Node& node) {
    const Value a = value(node.operands[0]);
    if ((scope_.is_strict || node.reads_zone) &&
        (node.op == Op::in || node.op == Op::equal || node.op == Op::unequal))
      return strict_equality(node, a);
    if (node.op == Op::in) {
      const auto is_it = [&](const Node& each) { return is_same_value(a, value(each)); };
      return Value::of(std::any_of(node.operands.begin() + 1, node.operands.end(), is_it));
    }
    const Value b = value(node.operands[1]);
    if (node.op == Op::equal) return Value::of(is_same_value(a, b));
    if (node.op == Op::unequal) return Value::of(!is_same_value(a, b));
    if (a.is_null() || b.is_null()) return {};
    const auto order = order_of(comparable(a, b), comparable(b, a));
    if (order) return Value::of(holds(node.op, *order));
    const std::size_t blamed = node.operands[0].op == Op::constant ? 1 : 0;
    const Value& other = blamed == 0 ? b : a;
    const bool is_ordered = other.is_number() || other.kind == Kind::text;
    misfit(node.operands[blamed], blamed == 0 ? a : b,
           is_ordered ? name(other.kind) : "a number or text");
    return {};
  }

  Value like(const Node& node) {
    const Value text = value(node.operands[0]);
    if (text.is_null()) return {};
    if (text.kind != Kind::text) {
      misfit(node.operands[0], text, name(Kind::text));
      return {};
    }
    if (const auto matches = is_like(text.text, node.operands[1].text)) return Value::of(*matches);
    scope_.fail("the pattern of like is too repetitive for this text; use contains()");
    return {};
  }

  Value choose(const Node& node) {
    const std::optional<bool> chosen = truth(node.operands[0]);
    if (!chosen && (scope_.is_strict || node.operands[0].reads_zone)) return {};
    return value(node.operands[chosen.value_or(false) ? 1 : 2]);
  }

  Value first(const Node& node) {
    for (const Node& each : node.operands) {
      const Value found = value(each);
      const bool is_read =
          each.op == Op::field || (each.function != nullptr && each.function->name == "tag");
      if (!found.is_null() || (scope_.is_strict && !is_read)) return found;
    }
    return {};
  }

  Value element(const Node& node) {
    const Value array = value(node.operands[0]), index = integer_if_whole(number(node.operands[1]));
    if (index.kind != Kind::integer) return {};
    std::int64_t place = index.integer;
    if (node.operands[0].op == Op::topic) {
      if (place < 0) place += std::ranges::count(array.text, '/') + 1;
      const auto level = topic_level(array.text, static_cast<std::size_t>(place));
      return place >= 0 && level ? Value::of(*level) : Value{};
    }
    if (array.kind != Kind::json || !array.text.starts_with('[')) return {};
    JsonWalk::Entry each;
    for (JsonWalk walk{array.text}; index.integer < 0 && walk.next(each);) ++place;
    for (JsonWalk walk{array.text}; place >= 0 && walk.next(each); --place) {
      if (place == 0) return value_of(each.value, scope_.texts);
    }
    return {};
  }

  Value member(const Node& node) {
    const Value object = value(node.operands[0]);
    const JsonPath path{node.text};
    JsonSpan found;
    if (object.kind != Kind::json || !scan_json(object.text, {&path, 1}, {&found, 1})) return {};
    return value_of(found, scope_.texts);
  }

  Value call(const Node& node) {
    boost::container::small_vector<Value, 4> arguments;
    bool has_null = false;
    for (std::size_t i = 0; i < node.operands.size(); ++i) {
      Value& argument = arguments.emplace_back(value(node.operands[i]));
      const char wanted = node.function->kind_of(i);
      if (wanted == 'n') argument = number_in_cell(argument);
      if (scope_.is_strict && argument.kind == Kind::json && node.function->name == "concat")
        return {};
      if (wanted == 'a') continue;
      has_null = has_null || argument.is_null();
      const bool fits = wanted == 'n' ? argument.is_number() : argument.kind == Kind::text;
      if (!fits && !argument.is_null()) {
        misfit(node.operands[i], argument, name(wanted == 'n' ? Kind::real : Kind::text));
      }
    }
    if (has_null || scope_.fault) return {};
    return node.function->call(scope_, {arguments.data(), arguments.size()});
  }

  BytesView text_;
  Scope& scope_;
};

// The row of a table is found by the payload, too.
bool reads_payload(const Node& node) {
  return node.op == Op::field || (node.function != nullptr && node.function->name == "lookup") ||
         std::ranges::any_of(node.operands, reads_payload);
}

}  // namespace

void FieldList::ask_property(BytesView name) {
  if (name == expiry_name) of_publisher_ = name;
}

void FieldList::ask_zone(const Bytes* reference) {
  reads_position_ = true;
  if (reference != nullptr && std::ranges::count(zones_, *reference) == 0)
    zones_.push_back(*reference);
}

void FieldList::ask_tag(const Bytes* key) {
  reads_tags_ = true;
  if (key != nullptr && std::ranges::count(tags_, *key) == 0) tags_.push_back(*key);
}

std::optional<TextFault> FieldList::fault_in_sink() const {
  if (columns_.empty() && of_publisher_.empty()) return std::nullopt;
  return TextFault{0, (columns_.empty() ? of_publisher_ : Bytes{"lookup()"}) +
                          " is available only in rules: store it with select"};
}

std::size_t FieldList::place_of(JsonPath path) {
  const auto found = std::ranges::find(paths_, path);
  const auto place = static_cast<std::size_t>(found - paths_.begin());
  if (found == paths_.end()) paths_.push_back(std::move(path));
  return place;
}

std::vector<Expression> Expression::parts_without_payload() const {
  std::vector<Expression> parts;
  const std::span<const Node> all =
      root_.op == Op::both ? std::span{root_.operands} : std::span{&root_, 1};
  for (const Node& each : all) {
    if (!reads_payload(each)) parts.emplace_back(text_, each);
  }
  return parts;
}

bool Expression::holds(Scope& scope, BytesView option) const {
  const Value value = evaluate(scope);
  if (value.kind != Kind::boolean && !value.is_null())
    scope.fail(Bytes{option} + " is " + Bytes{name(value.kind)});
  return !scope.fault && value.truth;
}

Value Expression::evaluate(Scope& scope) const { return Evaluation{text_, scope}.value(root_); }

}  // namespace naru::broker
