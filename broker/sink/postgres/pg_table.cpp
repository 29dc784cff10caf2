// broker/sink/postgres/pg_table.cpp
#include "broker/sink/postgres/pg_table.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>

#include "broker/sink/exact_time.hpp"
#include "broker/text/take_until.hpp"
#include "broker/text/time_text.hpp"

namespace naru::broker {
namespace {

Bytes quote_identifier(BytesView name) {
  Bytes quoted = "\"";
  for (const char c : name) quoted.append(c == '"' ? 2 : 1, c);
  return quoted += '"';
}

void append_copy_text(Bytes& out, BytesView text) {
  const auto is_special = [](char c) { return c == '\\' || (c >= '\0' && c <= '\r'); };
  while (!text.empty()) {
    const auto* const special = std::ranges::find_if(text, is_special);
    out.append(text.begin(), special);
    if (special == text.end()) return;
    // In octal, so that the server sees a zero byte as data and rejects the row.
    const int byte = static_cast<unsigned char>(*special);
    out.push_back('\\');
    for (const int shift : {6, 3, 0}) out.push_back(static_cast<char>('0' + (byte >> shift & 7)));
    text = {special + 1, text.end()};
  }
}

std::optional<BytesView> sql_value_of(BytesView cell, ColumnType type, Bytes& scratch) {
  if (cell.empty()) return std::nullopt;
  if (type == ColumnType::string) return string_in_cell(cell, scratch);
  if (type != ColumnType::timestamp) return cell;
  std::int64_t millis = 0;
  std::from_chars(cell.begin(), cell.end(), millis);
  scratch.clear();
  append_iso_time(scratch, millis, 0);
  return scratch;
}

PgInput pg_input_of(BytesView output) {
  if (output == "timestamptz_out" || output == "timestamp_out") return PgInput::timestamp;
  if (output == "int2out" || output == "int4out" || output == "int8out") return PgInput::integer;
  return output == "date_out" ? PgInput::date : PgInput::other;
}

// Returns ISO 8601 with nanoseconds, which the server's TimeZone and DateStyle do not affect.
std::optional<Bytes> exact_utc_text(BytesView text, const LocalTime& local) {
  const auto time = exact_time_of(Value::of(text), local);
  if (!time) return std::nullopt;
  Bytes iso;
  append_iso_time(iso, time->millis, 0);
  if (iso.empty()) return std::nullopt;
  return iso.insert(iso.size() - 1, std::to_string(1'000'000 + time->nanos), 1);
}

// Rewrites a whole number such as 3.0 or 1e+05. Returns any other text unchanged.
Bytes plain_integer_text(BytesView text) {
  constexpr double exact_max = 9'007'199'254'740'991;  // Of integers in a double.
  if (text.find_first_of("eE") != BytesView::npos) {
    double number = 0;
    const auto [end, error] = std::from_chars(text.begin(), text.end(), number);
    if (error == std::errc{} && end == text.end() && std::abs(number) <= exact_max &&
        std::trunc(number) == number)
      return std::to_string(static_cast<std::int64_t>(number));
  }
  const std::size_t last = text.find_last_not_of('0');
  return Bytes{last != BytesView::npos && text[last] == '.' ? text.substr(0, last) : text};
}

// Returns nothing if the text is not a valid time.
std::optional<Bytes> text_for_input(PgInput input, BytesView text, BytesView in_utc) {
  if (input == PgInput::integer) return plain_integer_text(text);
  if (input == PgInput::timestamp) return exact_utc_text(in_utc.empty() ? text : in_utc, {});
  // A date stays the day that is written, in any zone.
  if (!parse_time_text(text)) return std::nullopt;
  const bool is_day_first = text.find('.') <= 2;
  return is_day_first ? exact_utc_text(text.substr(0, text.find_first_of(" ,Tt_")), {})
                      : Bytes{text};
}

}  // namespace

void append_pg_row(Bytes& out, const TableLayout& layout, SinkPlace place,
                   const SinkRecord& record) {
  const std::size_t begin = out.size();
  layout.append_row(out, place, record);
  if (!record.zone) return;
  const LocalTime local{record.zone.get(),
                        static_cast<std::int64_t>(record.message->view().stamp.received_at)};
  BytesView row = BytesView{out}.substr(begin);
  Bytes times, scratch;
  for (std::size_t index = 0; index + TableLayout::trailing_columns < layout.columns().size();
       ++index) {
    const BytesView cell = take_until(row, '\t');
    if (index < TableLayout::leading_columns) continue;
    times += '\t';
    const BytesView text = string_in_cell(cell, scratch);
    if (parse_time_text(text)) times += exact_utc_text(text, local).value_or("unknown");
  }
  out.insert(out.size() - 1, times);
}

PgTable::PgTable(BytesView name, std::vector<TableColumn> columns)
    : columns_(std::move(columns)), is_used_(columns_.size(), true), inputs_(columns_.size()) {
  Bytes schema;
  if (name.find('.') != BytesView::npos) schema = quote_identifier(take_until(name, '.')) + '.';
  name_ = schema + quote_identifier(name);
  offsets_name_ = schema + "naru_offsets";
}

Bytes PgTable::create_statement() const {
  constexpr auto types = std::to_array<BytesView>(  // By ColumnType.
      {"text", "bigint", "double precision", "boolean", "timestamptz", "jsonb"});
  Bytes sql = "CREATE TABLE " + name_ + " (";
  for (const TableColumn& column : columns_) {
    sql.append(quote_identifier(column.name)).push_back(' ');
    sql.append(types.at(static_cast<std::size_t>(column.type))).push_back(',');
  }
  sql.back() = ')';
  return sql;
}

Result<void> PgTable::use_columns(const PgRows& existing) {
  const std::size_t payload = columns_.size() - TableLayout::trailing_columns;
  // Without the option `columns`, the payload is all that a row has to keep.
  const std::size_t required_end = std::max(payload, TableLayout::leading_columns + 1);
  for (std::size_t index = 0; index < columns_.size(); ++index) {
    const auto found = std::ranges::find_if(
        existing.rows, [&](const auto& row) { return row.at(0) == columns_[index].name; });
    is_used_[index] = found != existing.rows.end();
    const bool is_text = is_used_[index] && columns_[index].type == ColumnType::string;
    inputs_[index] = is_text ? pg_input_of(found->at(1)) : PgInput::other;
    if (is_used_[index] || index < TableLayout::leading_columns || index >= required_end) continue;
    return Error{Errc::refused,
                 "table " + name_ + " has no column " + quote_identifier(columns_[index].name)};
  }
  return {};
}

Bytes PgTable::name_and_columns() const {
  Bytes sql = name_ + " (";
  for (std::size_t index = 0; index < columns_.size(); ++index) {
    if (is_used_[index]) sql.append(quote_identifier(columns_[index].name)).push_back(',');
  }
  sql.back() = ')';
  return sql;
}

Bytes PgTable::copy_statement() const { return "COPY " + name_and_columns() + " FROM STDIN"; }

template <class Visit>
Result<void> PgTable::visit_values(BytesView row, Bytes& scratch, Visit visit) const {
  BytesView times = row;
  for (std::size_t index = 0; index < columns_.size(); ++index) take_until(times, '\t');
  for (std::size_t index = 0; index < columns_.size(); ++index) {
    const BytesView cell = take_until(row, '\t');
    const BytesView in_utc = index < TableLayout::leading_columns ? "" : take_until(times, '\t');
    if (inputs_[index] != PgInput::other && !cell.empty()) {
      const auto text = text_for_input(inputs_[index], string_in_cell(cell, scratch), in_utc);
      if (!text) return Error{Errc::invalid, columns_[index].name + " is not a valid time"};
      visit(BytesView{*text});
    } else if (is_used_[index]) {
      visit(sql_value_of(cell, columns_[index].type, scratch));
    } else if (!cell.empty() && index + TableLayout::trailing_columns >= columns_.size()) {
      return Error{Errc::invalid, "the payload does not fit the columns, and the table has no " +
                                      columns_[index].name + " column"};
    }
  }
  return {};
}

Result<void> PgTable::append_copy_data(Bytes& out, BytesView rows) const {
  const auto append = [&out](std::optional<BytesView> value) {
    if (value) append_copy_text(out, *value);
    out += value ? "\t" : "\\N\t";
  };
  for (Bytes scratch; !rows.empty(); out.back() = '\n') {
    if (auto fits = visit_values(take_until(rows, '\n'), scratch, append); !fits) return fits;
  }
  return {};
}

Result<PgTable::Insert> PgTable::take_insert(BytesView& rows) const {
  constexpr std::size_t parameters_enough = 10'000;  // The protocol allows 65,535.
  Insert insert{"INSERT INTO " + name_and_columns(), {}};
  if (rows.empty()) {
    insert.sql += " SELECT NULL";
    for (auto left = std::ranges::count(is_used_, true); left > 1; --left) insert.sql += ",NULL";
    insert.sql += " WHERE false";
    return insert;
  }
  bool has_zero_byte = false;
  const auto append = [&](std::optional<BytesView> value) {
    if (value && value->find('\0') != BytesView::npos) has_zero_byte = true;
    insert.parameters.emplace_back(value);
    insert.sql += '$' + std::to_string(insert.parameters.size()) + ',';
  };
  for (Bytes scratch; !rows.empty() && insert.parameters.size() < parameters_enough;) {
    insert.sql += insert.parameters.empty() ? " VALUES (" : ",(";
    const auto fits = visit_values(take_until(rows, '\n'), scratch, append);
    if (!fits) return fits.error();
    insert.sql.back() = ')';
  }
  if (has_zero_byte) return Error{Errc::invalid, "PostgreSQL cannot store a zero byte in a string"};
  return insert;
}

}  // namespace naru::broker
