#include "broker/rules/rule.hpp"

#include <algorithm>
#include <array>

#include "broker/json/device_json.hpp"
#include "broker/rules/expansion.hpp"
#include "broker/rules/expression_parser.hpp"
#include "broker/rules/report_note.hpp"
#include "broker/rules/unix_time.hpp"
#include "broker/text/csv_table.hpp"

namespace naru::broker {

namespace {

using storage::MessageView;

std::optional<TextFault> parse_whole(BytesView text, FieldList& fields,
                                     std::optional<Expression>& out) {
  ExpressionParser parser{text, fields};
  out = parser.expression();
  parser.end();
  return parser.fault();
}

// The option whose expression looks something up.
BytesView asks_table(const RuleText& text) {
  const auto asks = [](const Bytes& line) { return line.find("lookup(") != Bytes::npos; };
  return asks(text.where) ? "where" : std::ranges::any_of(text.select, asks) ? "select" : "key";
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
    rule.where_at_first = rule.where->parts_without_payload();
  }
  for (const Bytes& line : text.select) {
    if (const auto fault = rule.select.add(line, rule.fields)) return fail("select", *fault);
  }
  if (!text.time.empty()) {
    if (const auto fault = parse_whole(text.time, rule.fields, rule.time))
      return fail("time", *fault);
  }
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
    rule.join = TableJoin{std::move(keys), rule.fields};
  }
  if (rule.fields.paths().size() > scan_paths_max) {
    return fail("all of it", {0, "it uses too many fields"});
  }
  return std::nullopt;
}

// What each part of an envelope repeats besides its payload.
std::size_t beside(const MessageView& message) {
  return message.sender.size() + message.topic.size() + message.properties.size();
}

bool starts_like_object(BytesView payload) {
  const std::size_t first = payload.find_first_not_of(" \t\r\n\xef\xbb\xbf");  // And a BOM.
  return first != BytesView::npos && payload[first] == '{';
}

}  // namespace

// The note carries the time.
Rule::Outcome Rule::make_state(const MessageView& message, Scope& scope, Outcome outcome) const {
  const Value value = time ? time->evaluate(scope) : Value{};
  if (scope.fault) return dead(message, StreamNote::wrong_type, *scope.fault);
  if (value.is_null()) return outcome;
  const std::optional<double> millis = unix_millis_of(value);
  if (!millis) return dead(message, StreamNote::wrong_type, "time is not a Unix or ISO 8601 time");
  outcome.note_text = ReportNote::of_time(*millis, message.stamp.received_at).text(name);
  return outcome;
}

Rule::Outcome Rule::dead(const MessageView& message, StreamNote why, BytesView text) const {
  return {true, Bytes{message.sender}, why, (name + ": ").append(text), std::nullopt};
}

// So what no rule could read is no dead letter where its topic says enough.
bool Rule::is_out_at_first(const MessageView& message) const {
  return std::ranges::any_of(where_at_first, [&](const Expression& each) {
    Texts texts;
    Scope scope{message, {}, texts};
    const Value value = each.evaluate(scope);
    return !scope.fault && value.kind == Value::Kind::boolean && !value.truth;
  });
}

Rule::Outcome Rule::judge(const MessageView& message, const LookupTable* table) const {
  if (is_out_at_first(message)) return {false, {}, StreamNote::none, {}, std::nullopt};
  const std::vector<JsonPath>& paths = (fields.paths().empty() ? key.fields() : fields).paths();
  const bool is_state = stream == state_stream;
  if (is_state && payload == PayloadKind::json && select.empty() &&
      !starts_like_object(message.payload)) {
    return {false, {}, StreamNote::none, {}, std::nullopt, !message.payload.empty()};
  }
  const bool reads = !paths.empty() || !split.empty() || is_state;
  Bytes json;  // Of a payload that is none.
  if (reads && payload != PayloadKind::json) {
    auto text = json_of(payload, message.payload);
    if (!text) {
      return dead(message, StreamNote::not_json,
                  "the payload is not " + Bytes{broker::name(payload)} +
                      (payload == PayloadKind::raw ? "" : ", or has names that are no text"));
    }
    json = std::move(*text);
  }
  std::array<JsonSpan, scan_paths_max> found;
  const std::span<JsonSpan> wanted{found.data(), paths.size()};
  BytesView read = payload == PayloadKind::json ? message.payload : BytesView{json};
  Result<Bytes> repaired;
  const bool scans = !paths.empty() || !split.empty();
  if (scans && !scan_device_json(read, paths, wanted, repaired)) {
    return dead(message, StreamNote::not_json, repaired.error().text);
  }
  if (!repaired->empty()) read = *repaired;
  Texts texts;
  Scope scope{message, wanted, texts, table};
  if (table != nullptr) join.find_row(scope, scans ? read : BytesView{});
  if (scope.fault) return dead(message, StreamNote::wrong_type, *scope.fault);
  if (where) {
    const Value value = where->evaluate(scope);
    const bool is_condition = value.kind == Value::Kind::boolean || value.is_null();
    if (!is_condition) scope.fail("where is " + Bytes{broker::name(value.kind)});
    if (scope.fault) return dead(message, StreamNote::wrong_type, *scope.fault);
    if (!value.truth) return {false, {}, StreamNote::none, {}, std::nullopt};
  }
  return make(message, scope, repaired->empty() ? json : *repaired);
}

Bytes Rule::device_of(const MessageView& message, const LookupTable* table) const {
  const auto converted =
      payload != PayloadKind::json ? json_of(payload, message.payload) : std::nullopt;
  BytesView json = converted ? BytesView{*converted} : message.payload;
  const std::vector<JsonPath>& paths = (fields.paths().empty() ? key.fields() : fields).paths();
  std::vector<JsonSpan> found(paths.size());
  Result<Bytes> repaired;
  if (paths.empty() || !scan_device_json(json, paths, found, repaired)) {
    std::ranges::fill(found, JsonSpan{});
    json = {};
  } else if (!repaired->empty()) {
    json = *repaired;
  }
  Texts texts;
  Scope scope{message, found, texts, table};
  if (table != nullptr) join.find_row(scope, json);
  KeyTemplate::Made made = key.make(scope);
  return made.note == StreamNote::none ? std::move(made.key) : Bytes{message.sender};
}

Rule::Outcome Rule::make(const MessageView& message, Scope& scope, BytesView json) const {
  KeyTemplate::Made made = key.make(scope);
  if (made.note != StreamNote::none) return dead(message, made.note, made.note_text);
  Outcome outcome{true, std::move(made.key), StreamNote::none, name, std::nullopt};
  if (!select.empty()) {
    outcome.payload = select.make(scope);
    if (scope.fault) return dead(message, StreamNote::wrong_type, *scope.fault);
  }
  const bool is_state = stream == state_stream;
  const bool stores_json = !split.empty() || is_state || payload == PayloadKind::json;
  if (!outcome.payload && stores_json && !json.empty()) outcome.payload = json;
  if (split.empty() && !is_state) return outcome;
  if (is_state) return make_state(message, scope, std::move(outcome));
  const BytesView whole = outcome.payload ? BytesView{*outcome.payload} : message.payload;
  switch (judge_envelope(whole, split, beside(message))) {
    case Envelope::good: note_envelope(outcome); break;
    case Envelope::empty: break;
    case Envelope::no_array:
      return dead(message, StreamNote::not_split, "there is no array '" + split + "'");
    case Envelope::too_large:
      return dead(message, StreamNote::not_split,
                  "'" + split + "' makes too much of it: " + std::to_string(parts_max) +
                      " records and " + std::to_string(expanded_bytes_max >> 20) +
                      " MB of them are the most");
  }
  return outcome;
}

const Bytes* Rule::missing_column(const std::vector<Bytes>& columns) const {
  const std::vector<Bytes>& wanted = fields.columns();
  const auto found = std::ranges::find_if(
      wanted, [&](const Bytes& column) { return find_column(columns, column) == columns.size(); });
  return found == wanted.end() ? nullptr : &*found;
}

Rule::Outcome Rule::put_under(Bytes own_key, const MessageView& message) const {
  Outcome outcome{true, std::move(own_key), StreamNote::none, name, std::nullopt};
  if (!split.empty() && judge_envelope(message.payload, split, beside(message)) == Envelope::good) {
    note_envelope(outcome);
  }
  if (!time) return outcome;
  // The payload is the rule's output. If that no longer shows when it was measured, the report
  // counts as older than any other; its arrival would make a backlog fresh.
  outcome.note_text = ReportNote::of_time(0, 0).text(name);
  std::vector<JsonSpan> found(fields.paths().size());
  if (!select.empty() || !scan_json(message.payload, fields.paths(), found)) return outcome;
  Texts texts;
  Scope scope{message, found, texts};
  outcome.note_text = name;
  return make_state(message, scope, std::move(outcome));
}

void Rule::note_envelope(Outcome& outcome) const {
  outcome.note = pace == 0 ? StreamNote::envelope : StreamNote::paced;
  outcome.note_text = text_of(name, SplitNote{split, pace});
}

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
  if (text.stream == state_stream && !text.split.empty()) {
    return fail("split", "split cannot be used with 'to $state'");
  }
  if (text.stream != state_stream && !text.time.empty())
    return fail("time", "time requires 'to $state'");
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
  return rule;
}

std::optional<TextFault> fault_in_rule(BytesView option, BytesView line) {
  FieldList fields;
  if (option == "where" || option == "time") {
    std::optional<Expression> ignored;
    return parse_whole(line, fields, ignored);
  }
  if (option == "select") return Selection{}.add(line, fields);
  if (option == "key") {
    TextFault fault;
    return KeyTemplate::parse(line, fault) ? std::nullopt : std::optional{fault};
  }
  return std::nullopt;
}

}  // namespace naru::broker
