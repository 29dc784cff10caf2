#include "broker/rules/selection.hpp"

#include <algorithm>

#include "broker/rules/expression_parser.hpp"
#include "broker/rules/functions.hpp"

namespace naru::broker {

namespace {

using Op = Expression::Op;

// What a column without `as` is called; empty: it needs one.
Bytes name_of(const Expression& expression, const FieldList& fields) {
  switch (expression.root().op) {
    case Op::topic:
    case Op::client_id:
    case Op::username:
    case Op::qos:
    case Op::retain: return Bytes{expression.text()};
    case Op::field: {
      const JsonPath& path = fields.paths()[expression.root().place];
      const auto* const last = path.empty() ? nullptr : std::get_if<Bytes>(&path.back());
      return last == nullptr ? Bytes{} : *last;
    }
    case Op::member: return expression.root().text;
    default: return {};
  }
}

bool reads_present_field(const Expression::Node& node, const Scope& scope) {
  if (node.op == Op::field) return scope.fields[node.place].kind != JsonSpan::Kind::missing;
  if (node.function != nullptr && node.function->name.starts_with("payload_")) return true;
  return std::ranges::any_of(node.operands,
                             [&](const auto& each) { return reads_present_field(each, scope); });
}

// Returns true if the expression has failed, which then concerns only its own column.
bool isolate_fault(Scope& scope) {
  if (scope.fault && scope.odd_field.empty()) scope.odd_field = *scope.fault;
  return std::exchange(scope.fault, std::nullopt).has_value();
}

// A table keeps the columns beside one that fails. The scope keeps its first fault.
Value value_or_null(const Expression& expression, Scope& scope) {
  auto earlier = std::exchange(scope.fault, std::nullopt);
  Value value = expression.evaluate(scope);
  if (scope.fault) value = {};
  if (earlier) scope.fault = std::move(earlier);
  return value;
}

// Returns nothing if the column is left out.
std::optional<Value> column_value(const Expression& expression, Scope& scope,
                                  Selection::Mode mode) {
  if (mode == Selection::Mode::record) return value_or_null(expression, scope);
  const Value value = expression.evaluate(scope);
  const Value unknown{Value::Kind::json, false, 0, 0, "{}"};
  const Expression::Node& root = expression.root();
  if (isolate_fault(scope)) return unknown;
  if (!value.is_null() || root.op == Op::constant) return value;
  if (!reads_present_field(root, scope)) return std::nullopt;
  // With if(), the rule itself says when the device has no value.
  return root.op == Op::field || root.op == Op::choose ? value : unknown;
}

void append_member(Bytes& out, BytesView name, const Value& value) {
  append_json_text(out, name);
  out.push_back(':');
  append_json(out, value);
}

}  // namespace

bool Selection::has(BytesView name) const {
  return std::ranges::any_of(columns_, [&](const Column& each) { return each.name == name; });
}

std::vector<Bytes> Selection::names() const {
  std::vector<Bytes> names;
  for (const Column& each : columns_) names.push_back(each.name);
  return names;
}

std::optional<TextFault> Selection::add(BytesView line, FieldList& fields) {
  ExpressionParser parser{line, fields};
  do {
    if (empty() && parser.take("*")) {
      takes_all_ = true;
      whole_ = fields.place_of({});
      continue;
    }
    const std::size_t begin = parser.place();
    Column column;
    column.value = parser.expression();
    if (parser.fault()) break;
    const bool has_name = parser.take("as");
    if (has_name && parser.take("$")) {
      if (!parser.take("{")) parser.fail("write a computed name as ${EXPRESSION}");
      computed_.push_back({parser.expression(), std::move(column.value)});
      if (!parser.take("}")) parser.fail("this '${' has no '}'");
      fields.ask_computed_name();
      continue;
    }
    column.name = has_name ? parser.name() : name_of(column.value, fields);
    if (column.name.empty()) parser.fail("add 'as NAME' after it");
    if (has(column.name)) return TextFault{begin, column.name + " is already defined"};
    if (takes_all_) column.present = fields.place_of({column.name});
    columns_.push_back(std::move(column));
  } while (parser.take(","));
  parser.end();
  if (!parser.fault() && fields.paths().size() > scan_paths_max) {
    parser.fail("a rule can use " + std::to_string(scan_paths_max) + " fields at most");
  }
  return parser.fault();
}

void add_to_object(Bytes& object, const Selection::Member& member) {
  object.resize(object.find_last_not_of(" \t\r\n", object.rfind('}') - 1) + 1);
  if (object.back() != '{') object += ',';
  append_json_text(object, member.name);
  object.append(":").append(member.json).append("}");
}

Bytes Selection::make(Scope& scope, Mode mode) const {
  Bytes object = make_fixed(scope, mode);
  if (scope.fault || computed_.empty()) return object;
  for (const Member& each : make_computed(scope, mode)) add_to_object(object, each);
  return object;
}

std::vector<Selection::Member> Selection::make_computed(Scope& scope, Mode mode) const {
  constexpr std::size_t name_bytes_max = 256;
  std::vector<Member> members;
  for (const ComputedColumn& each : computed_) {
    const Value name = each.name.evaluate(scope);
    if (name.kind == Value::Kind::json || name.text.size() > name_bytes_max)
      scope.fail("the name ${" + Bytes{each.name.text()} +
                 "} is not a string of at most 256 bytes");
    if (mode == Mode::report && isolate_fault(scope)) continue;
    const std::optional<Value> value =
        name.is_null() ? std::nullopt : column_value(each.value, scope, mode);
    if (!value || scope.fault) continue;
    append_plain(members.emplace_back().name, name);
    append_json(members.back().json, *value);
  }
  return members;
}

Bytes Selection::make_fixed(Scope& scope, Mode mode) const {
  if (takes_all_) return add_to_all(scope, mode);
  Bytes out = "{";
  for (const Column& each : columns_) {
    const std::optional<Value> value = column_value(each.value, scope, mode);
    if (!value) continue;
    if (out.size() > 1) out.push_back(',');
    append_member(out, each.name, *value);
  }
  out.push_back('}');
  return out;
}

Bytes Selection::add_to_all(Scope& scope, Mode mode) const {
  const JsonSpan& whole = scope.fields[whole_];
  if (whole.kind != JsonSpan::Kind::object) {
    scope.fail("the payload is no JSON object, which 'select *' takes");
    return {};
  }
  struct Change {
    const char* begin;
    const char* end;
    const Column* column;
  };
  std::vector<Change> changes;
  for (const Column& each : columns_) {
    const BytesView raw = scope.fields[each.present].raw;
    if (!raw.empty()) changes.push_back({raw.data(), raw.data() + raw.size(), &each});
  }
  std::ranges::sort(changes, {}, &Change::begin);
  Bytes out;
  out.reserve(whole.raw.size() + 48 * columns_.size());
  const char* at = whole.raw.data();
  for (const Change& each : changes) {
    const std::optional<Value> value = column_value(each.column->value, scope, mode);
    if (!value) continue;
    out.append(at, each.begin);
    append_json(out, *value);
    at = each.end;
  }
  const char* const end = whole.raw.data() + whole.raw.size() - 1;  // At its '}'.
  out.append(at, end);
  JsonWalk::Entry first;
  bool has_members = JsonWalk{whole.raw}.next(first);
  for (const Column& each : columns_) {
    if (!scope.fields[each.present].raw.empty()) continue;
    const std::optional<Value> value = column_value(each.value, scope, mode);
    if (!value) continue;
    if (std::exchange(has_members, true)) out.push_back(',');
    append_member(out, each.name, *value);
  }
  out.push_back('}');
  return out;
}

}  // namespace naru::broker
