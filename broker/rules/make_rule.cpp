// broker/rules/make_rule.cpp
//
// Checks the text of a rule, and makes the Rule.
#include <algorithm>

#include "broker/rules/expression_parser.hpp"
#include "broker/rules/payload/state_schema.hpp"
#include "broker/rules/rule.hpp"
#include "broker/text/csv_table.hpp"

namespace naru::broker {

namespace {

// The option whose expression looks something up.
BytesView asks_table(const RuleText& text) {
  const auto asks = [](const Bytes& line) { return line.find("lookup(") != Bytes::npos; };
  if (asks(text.where)) return "where";
  if (asks(text.each.where)) return "each_where";
  if (std::ranges::any_of(text.each.select, asks)) return "each_select";
  return std::ranges::any_of(text.select, asks) ? "select" : "key";
}

// The parts that see each element if the rule splits. `option` names the one with the fault.
std::optional<TextFault> add_sample_expressions(const RuleText& text, Rule& rule,
                                                BytesView& option) {
  const bool is_state = text.stream == state_stream;
  std::optional<TextFault> fault;
  const auto is_given = [&](BytesView name, const Bytes& line) {
    if (!fault) option = name;
    return !fault && !line.empty();
  };
  const auto add_report = [&](ReportFields& report, FieldList& fields) {
    if (is_state) report.use_usual_time();
    if (is_given("time", text.time)) fault = report.parse_time(text.time, fields);
    if (is_given("position", text.position)) fault = report.parse_position(text.position, fields);
    if (is_given("transient", text.transient)) fault = report.parse_transient(text.transient);
  };
  if (text.split.empty() || (!is_state && text.each.where.empty() && text.each.select.empty())) {
    add_report(rule.report, rule.fields);
    return fault;
  }
  ElementRule& each = rule.elements.emplace(ElementRule{text.split, is_state});
  if (is_given("each_where", text.each.where))
    fault = parse_whole(text.each.where, each.fields, each.where);
  for (const Bytes& line : text.each.select) {
    if (is_given("each_select", line)) fault = each.select.add(line, each.fields);
  }
  add_report(each.report, each.fields);
  for (const Bytes& column : each.fields.columns()) rule.fields.ask_column(column);
  return fault;
}

// A rule's parts that ask for fields, in the order in which they get their places.
std::optional<Error> add_expressions(const RuleText& text, Rule& rule, BytesView& at) {
  const auto fail = [&](BytesView option, const TextFault& fault) {
    return Error{Errc::invalid, "rule " + text.name + ": " + Bytes{option} + ": " + fault.text};
  };
  rule.fields = rule.key.fields();
  if (!text.where.empty()) {
    const auto fault = parse_whole(text.where, rule.fields, rule.where);
    if (fault) return fail("where", *fault);
    if (rule.where) rule.where_at_first = rule.where->parts_without_payload();
    // These conditions are checked before the payload is decompressed.
    if (text.input.compression != PayloadCompression::none)
      std::erase_if(rule.where_at_first, [](const Expression& each) {
        return each.text().find("payload_") != BytesView::npos;
      });
  }
  for (const Bytes& line : text.select) {
    if (const auto fault = rule.select.add(line, rule.fields)) return fail("select", *fault);
  }
  BytesView faulty;
  if (const auto fault = add_sample_expressions(text, rule, faulty)) return fail(faulty, *fault);
  if (!rule.fields.columns().empty() && !text.has_table) {
    at = asks_table(text);
    return fail("lookup('" + rule.fields.columns().front() + "')", {0, "it has no 'lookup FILE'"});
  }
  if (text.table != nullptr) {
    if (const Bytes* const column = rule.missing_column(text.table->columns())) {
      at = asks_table(text);
      return fail("lookup('" + *column + "')",
                  {0, "its table has no such column, only " + list_cells(text.table->columns())});
    }
    std::vector<Bytes> keys;
    for (const LookupTable::Key& key : text.table->keys()) keys.push_back(key.name);
    if (rule.elements) rule.elements->join = TableJoin{keys, rule.elements->fields};
    rule.join = TableJoin{std::move(keys), rule.fields};
  }
  if (rule.fields.paths().size() > scan_paths_max ||
      (rule.elements && rule.elements->fields.paths().size() > scan_paths_max)) {
    return fail("all of it", {0, "it uses too many fields"});
  }
  return std::nullopt;
}

}  // namespace

Result<Rule> make_rule(const RuleText& text, BytesView* at) {
  const auto fail = [&](BytesView option, const Bytes& why) {
    if (at != nullptr) *at = option;
    return Error{Errc::invalid, "rule " + text.name + ": " + why};
  };
  auto key = KeyTemplate::parse(text.key);
  if (!key) return fail("key", key.error().text);
  Rule rule{text.name, text.from, text.stream, std::move(*key)};
  rule.payload = text.payload;
  rule.split = text.split;
  rule.pace = text.pace;
  if (text.pace != 0 && text.split.empty()) return fail("pace", "pace requires 'split NAME'");
  rule.input = text.input;
  if (text.stream == state_stream) rule.input.schema = schema_for_state(text.input.schema);
  if (text.stream == state_stream && text.pace != 0)
    return fail("pace", "pace cannot be used with 'to $state'");
  if (text.split.empty() && (!text.each.where.empty() || !text.each.select.empty())) {
    const BytesView option = text.each.where.empty() ? "each_select" : "each_where";
    return fail(option, Bytes{option} + " requires 'split NAME'");
  }
  if (text.stream != state_stream && !text.position.empty())
    return fail("position", "position requires 'to $state'");
  if (text.stream != state_stream && !text.time.empty())
    return fail("time", "time requires 'to $state'");
  if (text.stream != state_stream && !text.transient.empty())
    return fail("transient", "transient requires 'to $state'");
  if (!text.each.key.empty()) {
    if (text.split.empty() || text.pace != 0)
      return fail("each_key", "each_key requires 'split NAME', and no pace");
    auto each_key = KeyTemplate::parse(text.each.key);
    if (!each_key) return fail("each_key", each_key.error().text);
    if (!each_key->fields().columns().empty())
      return fail("each_key", "each_key cannot call lookup()");
    rule.each_key = std::move(*each_key);
  }
  BytesView wrong;
  if (auto error = add_expressions(text, rule, wrong)) {
    if (at != nullptr) *at = wrong;
    return std::move(*error);
  }
  if (text.split.find_first_of(". ") != text.split.npos) {
    return fail("split",
                "it must name an array in the stored record, such as b after 'select a.b as b'");
  }
  const bool is_selected =
      rule.select.empty() || rule.select.has(text.split) || rule.select.takes_all();
  if (!text.split.empty() && !is_selected) {
    return fail("split", "select leaves '" + text.split + "' out");
  }
  if (rule.payload == PayloadKind::raw) {
    const auto reads_inside = [](const JsonPath& path) { return !path.empty(); };
    if (!text.split.empty() || rule.select.takes_all() ||
        std::ranges::any_of(rule.fields.paths(), reads_inside)) {
      return fail("payload", "with payload raw there are no fields, only 'payload' itself");
    }
  }
  rule.input.is_bare = rule.select.computes_names() && !rule.select.takes_all() &&
                       std::ranges::count(rule.fields.paths(), JsonPath{}) != 0;
  return rule;
}

std::optional<TextFault> fault_in_rule(BytesView option, BytesView line) {
  FieldList fields;
  if (option == "where" || option == "each_where" || option == "time") {
    std::optional<Expression> ignored;
    return parse_whole(line, fields, ignored);
  }
  if (option == "position") return ReportFields{}.parse_position(line, fields);
  if (option == "select" || option == "each_select") return Selection{}.add(line, fields);
  if (option == "transient") return ReportFields{}.parse_transient(line);
  if (option == "key" || option == "each_key") {
    TextFault fault;
    return KeyTemplate::parse(line, fault) ? std::nullopt : std::optional{fault};
  }
  return std::nullopt;
}

}  // namespace naru::broker
