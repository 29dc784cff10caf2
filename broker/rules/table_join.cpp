// broker/rules/table_join.cpp
#include "broker/rules/table_join.hpp"

#include <algorithm>

#include "broker/rules/expression_parser.hpp"
#include "broker/rules/key_template.hpp"
#include "broker/text/csv_table.hpp"
#include "broker/text/saved_text.hpp"

namespace naru::broker {
namespace {

bool is_expression(BytesView text) {
  FieldList scratch;
  ExpressionParser parser{text, scratch};
  parser.expression();
  parser.end();
  return !parser.fault() && scratch.columns().empty();
}

// A name that is no expression, such as "Device No", is the name of one field.
Bytes key_expression(BytesView name) {
  Bytes text = expression_of(name);
  if (is_expression(text)) return text;
  text = "\"";
  for (const char c : name) text.append(c == '"' ? 2 : 1, c);
  return text + '"';
}

Value member_in_any_case(BytesView json, BytesView folded_name, Texts& texts) {
  const std::size_t begin = json.find_first_not_of(" \t\r\n");
  if (begin == BytesView::npos || json[begin] != '{') return {};
  JsonWalk members{json.substr(begin)};
  Bytes scratch;
  for (JsonWalk::Entry each; members.next(each);) {
    const BytesView name = said({JsonSpan::Kind::text, each.name}, scratch);
    if (fold_case(name) == folded_name) return value_of(each.value, texts);
  }
  return {};
}

}  // namespace

TableJoin::TableJoin(std::vector<Bytes> key_names, FieldList& fields) {
  const std::vector<Bytes> results = fields.columns();
  std::ranges::stable_partition(key_names, [&results](const Bytes& name) {
    return find_column(results, name) == results.size();
  });
  for (const Bytes& name : key_names) {
    Candidate& candidate = candidates_.emplace_back(Candidate{name, fold_case(name), {}});
    std::vector<Bytes> spellings{key_expression(name)};
    if (candidate.folded_name != name) spellings.push_back(key_expression(candidate.folded_name));
    FieldList own;
    for (const Bytes& text : spellings) {
      if (!is_expression(text)) continue;
      candidate.spellings.push_back(ExpressionParser{text, fields}.expression());
      ExpressionParser{text, own}.expression();
    }
    // Every message has a client id and a topic. Further keys would only make the rule need JSON.
    if (own.paths().empty()) return;
  }
}

Value TableJoin::value_for(const Candidate& candidate, Scope& scope, BytesView json) {
  for (const Expression& spelling : candidate.spellings) {
    const Value value = spelling.evaluate(scope);
    if (!value.is_null()) return value;
  }
  return member_in_any_case(json, candidate.folded_name, scope.texts);
}

Bytes TableJoin::describe_miss(Scope& scope, BytesView json) const {
  std::vector<Bytes> names;
  for (const Candidate& candidate : candidates_) {
    names.push_back(candidate.name);
    const Value value = value_for(candidate, scope, json);
    if (value.is_null()) continue;
    Bytes text;
    append_plain(text, value);
    return "the lookup table has no row whose " + list_cells({candidate.name}) + " is " +
           list_cells({text});
  }
  return "the message has no field " + list_cells(names) +
         ", the key of the lookup table; set lookup_key, or rename that column";
}

void TableJoin::find_row(Scope& scope, BytesView json) const {
  // A first member of distinct texts is the key in all releases, also if the rule looks it up.
  const LookupTable::Key& first = scope.table->keys().front();
  const bool is_first_usual = first.fault.empty() && first.by_number.empty();
  for (const Candidate& candidate : candidates_) {
    if (!is_first_usual || scope.table->find_key(candidate.name) != &first) continue;
    const Value value = value_for(candidate, scope, json);
    if (value.is_null()) break;
    scope.row = scope.table->find_row(first, value);
    return;
  }
  const LookupTable::Key* faulty = nullptr;
  for (const Candidate& candidate : candidates_) {
    const LookupTable::Key* const key = scope.table->find_key(candidate.name);
    const Value value = key == nullptr ? Value{} : value_for(candidate, scope, json);
    if (key == nullptr || value.is_null()) continue;
    if (key->fault.empty()) {
      scope.row = scope.table->find_row(*key, value);
      return;
    }
    if (faulty == nullptr) faulty = key;
  }
  if (faulty != nullptr && !is_first_usual) scope.fail("lookup table: " + faulty->fault);
}

}  // namespace naru::broker
