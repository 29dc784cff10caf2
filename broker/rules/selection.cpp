#include "broker/rules/selection.hpp"

#include <algorithm>

#include "broker/rules/expression_parser.hpp"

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
    default: return {};
  }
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
    if (columns_.empty() && !takes_all_ && parser.take("*")) {
      takes_all_ = true;
      whole_ = fields.place_of({});
      continue;
    }
    const std::size_t begin = parser.place();
    Column column;
    column.value = parser.expression();
    if (parser.fault()) break;
    column.name = parser.take("as") ? parser.name() : name_of(column.value, fields);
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

Bytes Selection::make(Scope& scope) const {
  if (takes_all_) return add_to_all(scope);
  Bytes out = "{";
  for (const Column& each : columns_) {
    if (out.size() > 1) out.push_back(',');
    append_member(out, each.name, each.value.evaluate(scope));
  }
  out.push_back('}');
  return out;
}

Bytes Selection::add_to_all(Scope& scope) const {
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
    out.append(at, each.begin);
    append_json(out, each.column->value.evaluate(scope));
    at = each.end;
  }
  const char* const end = whole.raw.data() + whole.raw.size() - 1;  // At its '}'.
  out.append(at, end);
  JsonWalk::Entry first;
  bool has_members = JsonWalk{whole.raw}.next(first);
  for (const Column& each : columns_) {
    if (!scope.fields[each.present].raw.empty()) continue;
    if (std::exchange(has_members, true)) out.push_back(',');
    append_member(out, each.name, each.value.evaluate(scope));
  }
  out.push_back('}');
  return out;
}

}  // namespace naru::broker
