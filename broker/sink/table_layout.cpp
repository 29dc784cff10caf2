// broker/sink/table_layout.cpp
#include "broker/sink/table_layout.hpp"

#include <algorithm>
#include <array>
#include <cmath>
#include <set>

#include "broker/rules/unix_time.hpp"
#include "broker/sink/record_json.hpp"
#include "broker/text/ascii_case.hpp"
#include "broker/text/json/device_json.hpp"
#include "broker/text/take_until.hpp"
#include "broker/text/utf8.hpp"
#include "storage/base/base64.hpp"
#include "storage/base/options.hpp"

namespace naru::broker {
namespace {

constexpr auto column_type_words =
    std::to_array<BytesView>({"string", "int64", "double", "boolean", "timestamp", "json"});

// Reads "NAME TYPE".
std::optional<TableColumn> parse_typed_name(BytesView text) {
  const std::size_t space = text.find_last_of(" \t");
  if (space == BytesView::npos) return std::nullopt;
  const auto* const word = std::ranges::find(column_type_words, text.substr(space + 1));
  if (word == column_type_words.end()) return std::nullopt;
  return TableColumn{Bytes{trim(text.substr(0, space))},
                     static_cast<ColumnType>(word - column_type_words.begin())};
}

Result<void> set_column_types(std::span<TableColumn> columns, BytesView line) {
  while (!line.empty()) {
    const BytesView entry = trim(take_until(line, ','));
    auto typed = parse_typed_name(entry);
    if (!typed) {
      return Error{Errc::invalid, "column_types: '" + Bytes{entry} +
                                      "' is not a name and one of string, int64, double, boolean, "
                                      "timestamp and json"};
    }
    std::erase(typed->name, '"');
    const auto column = std::ranges::find(columns, typed->name, &TableColumn::name);
    if (column == columns.end()) {
      return Error{Errc::invalid, "column_types: '" + typed->name + "' is not listed in columns"};
    }
    column->type = typed->type;
  }
  return {};
}

// Tabs are white space wherever valid JSON has them.
void append_json_cell(Bytes& out, BytesView json) {
  const std::size_t begin = out.size();
  append_json_line(out, json);
  for (auto at = out.find('\t', begin); at != Bytes::npos; at = out.find('\t', at)) out[at] = ' ';
}

bool append_whole_number(Bytes& out, std::optional<double> number, double least, double greatest) {
  if (!number || *number < least || *number > greatest || std::trunc(*number) != *number) {
    return false;
  }
  out += std::to_string(static_cast<std::int64_t>(*number));
  return true;
}

// Returns false, and appends nothing, if the value does not fit the type.
bool append_typed_cell(Bytes& out, const JsonSpan& span, ColumnType type, const Scope& scope) {
  constexpr double exact_max = 9'007'199'254'740'991;  // Of integers in a double.
  constexpr double year_1 = -62'135'596'800'000, year_9999 = 253'402'300'799'999;
  if (span.kind == JsonSpan::Kind::null) return true;
  const Value value = value_of(span, scope.texts);
  switch (type) {
    case ColumnType::string:
      if (span.kind == JsonSpan::Kind::text) break;
      append_json_string(out, span.raw);
      return true;
    case ColumnType::int64:
      if (value.kind == Value::Kind::integer) break;
      return value.is_number() && append_whole_number(out, value.real, -exact_max, exact_max);
    case ColumnType::real:
      if (!value.is_number() || !std::isfinite(value.number())) return false;
      break;
    case ColumnType::boolean:
      if (value.kind != Value::Kind::boolean) return false;
      break;
    case ColumnType::timestamp: {
      const std::optional<double> millis = unix_millis_of(value, scope.local_time());
      return millis && append_whole_number(out, std::round(*millis), year_1, year_9999);
    }
    case ColumnType::json: break;
  }
  append_json_cell(out, span.raw);
  return true;
}

// Only objects and arrays count: "nan" may be text, and "1\0" a binary number.
std::optional<Bytes> repair_document(BytesView payload) {
  Result<Bytes> json = repair_device_json(payload);
  if (!json || !(json->ends_with('}') || json->ends_with(']'))) return std::nullopt;
  return std::move(*json);
}

void append_payload_cells(Bytes& out, BytesView payload) {
  if (is_json(payload)) {
    append_json_cell(out, payload);
    out.push_back('\t');
  } else if (const auto repaired = repair_document(payload)) {
    append_json_cell(out, *repaired);
    out.push_back('\t');
  } else if (is_utf8(payload) && payload.find('\0') == BytesView::npos) {
    append_json_string(out, payload);
    out.push_back('\t');
  } else {
    out.append("\t\"").append(encode_base64(payload)).push_back('"');
  }
}

}  // namespace

Result<TableLayout> TableLayout::make(const std::vector<Bytes>& columns,
                                      const std::vector<Bytes>& types) {
  using enum ColumnType;
  TableLayout layout;
  for (const Bytes& line : columns) {
    const auto fault = layout.selection_.add(line, layout.fields_);
    if (fault) return Error{Errc::invalid, "columns: " + fault->text};
  }
  if (layout.selection_.takes_all()) return Error{Errc::invalid, "columns: '*' is not allowed"};
  std::vector<TableColumn>& all = layout.columns_;
  all = {{"lane", int64},
         {"offset", int64},
         {"part", int64},
         {"parts", int64},
         {"key", string},
         {"sequence", int64},
         {"received_at", timestamp},
         {"client_id", string},
         {"epoch", int64},
         {"publish", int64},
         {"topic", string}};
  for (Bytes& name : layout.selection_.names()) all.push_back({std::move(name)});
  for (const Bytes& line : types) {
    const auto set = set_column_types(std::span{all}.subspan(leading_columns), line);
    if (!set) return set.error();
  }
  all.insert(all.end(), {{"payload", json}, {"payload_base64", string}});
  return layout;
}

void TableLayout::rename_hidden_columns(BytesView partition) {
  const Bytes path = '/' + ascii_lower(partition);
  const auto is_hidden = [&path](BytesView name) {
    return path.find('/' + ascii_lower(name) + '=') != Bytes::npos;
  };
  const auto lower_name = [](const TableColumn& column) { return ascii_lower(column.name); };
  // Readers ignore case, so a built-in or an earlier column also hides a selected one.
  std::set<Bytes> taken;
  for (const TableColumn& column : std::span{columns_}.last(trailing_columns))
    taken.insert(column.name);
  for (std::size_t index = 0; index < columns_.size(); ++index) {
    TableColumn& column = columns_[index];
    const bool is_repeated =
        index + trailing_columns < columns_.size() && !taken.insert(lower_name(column)).second;
    if (!is_repeated && !is_hidden(column.name)) continue;
    do {
      column.name.push_back('_');
    } while (is_hidden(column.name) ||
             std::ranges::count(columns_, lower_name(column), lower_name) > 1);
  }
}

Bytes TableLayout::head() const {
  Bytes line;
  for (const TableColumn& column : columns_) {
    append_json_string(line, column.name);
    line.append(" ").append(column_type_words.at(static_cast<std::size_t>(column.type)));
    line.push_back(&column == &columns_.back() ? '\n' : '\t');
  }
  return line;
}

void TableLayout::append_row(Bytes& out, SinkPlace place, const SinkRecord& record) const {
  const storage::MessageView& view = record.message->view();
  const auto number = [&out](std::uint64_t value) {
    append_decimal(out, value);
    out.push_back('\t');
  };
  const auto string = [&out](BytesView value) {
    append_json_string(out, value);
    out.push_back('\t');
  };
  number(place.lane);
  number(place.offset);
  number(record.part);
  number(record.parts);
  string(record.key);
  number(record.sequence);
  number(view.stamp.received_at);
  string(view.sender);
  number(view.stamp.epoch);
  number(view.stamp.publish);
  string(view.topic);
  if (!selection_.empty() && append_selected(out, record)) {
    out.push_back('\t');
  } else {
    append_payload_cells(out, view.payload);
  }
  out.push_back('\n');
}

bool TableLayout::append_selected(Bytes& out, const SinkRecord& record) const {
  const storage::MessageView& message = record.message->view();
  std::vector<JsonSpan> found(fields_.paths().size());
  Result<Bytes> repaired;
  Texts texts;
  Scope scope{message, found, texts};
  scope.zone = record.zone.get();
  if (!scan_device_json(message.payload, fields_.paths(), found, repaired)) {
    out.append(selection_.size(), '\t');
    return false;
  }
  const Bytes values = selection_.make(scope);
  bool fits = !scope.fault;
  JsonWalk::Entry member;
  std::size_t column = leading_columns;
  for (JsonWalk walk{values}; walk.next(member); out.push_back('\t')) {
    if (!append_typed_cell(out, member.value, columns_[column++].type, scope)) fits = false;
  }
  return fits;
}

std::optional<std::vector<TableColumn>> parse_table_head(BytesView line) {
  std::vector<TableColumn> columns;
  while (!line.empty()) {
    const auto column = parse_typed_name(take_until(line, '\t'));
    if (!column) return std::nullopt;
    Bytes scratch;
    columns.push_back({Bytes{string_in_cell(column->name, scratch)}, column->type});
  }
  return columns.empty() ? std::nullopt : std::optional{std::move(columns)};
}

BytesView string_in_cell(BytesView cell, Bytes& scratch) {
  if (cell.size() < 2 || cell.front() != '"' || cell.back() != '"') return cell;
  const BytesView inner = cell.substr(1, cell.size() - 2);
  if (inner.find('\\') == BytesView::npos || !is_json(cell)) return inner;
  const BytesView text = said({JsonSpan::Kind::text, cell}, scratch);
  return is_utf8(text) ? text : inner;  // Half of a surrogate pair stays escaped.
}

}  // namespace naru::broker
