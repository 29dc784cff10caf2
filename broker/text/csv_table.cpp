// broker/text/csv_table.cpp
#include "broker/text/csv_table.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include "broker/text/saved_text.hpp"
#include "broker/text/utf8.hpp"

namespace naru::broker {
namespace {

Error line_error(std::size_t line, const Bytes& text) {
  return {Errc::invalid, "line " + std::to_string(line) + text};
}

std::size_t count_lines(BytesView text) {
  return static_cast<std::size_t>(std::ranges::count(text, '\n'));
}

Result<void> check_utf8(BytesView text) {
  if (is_utf8(text)) return {};
  std::size_t line = 1;
  for (; is_utf8(text.substr(0, text.find('\n'))); ++line) {
    text.remove_prefix(text.find('\n') + 1);
  }
  return line_error(line, " is not UTF-8; save the file as \"CSV UTF-8\"");
}

}  // namespace

// What the cells of a column show about its notation.
struct CsvTable::Evidence {
  void add(const Bytes& cell, std::size_t line) {
    const auto by_point = plain_number(cell, DecimalMark::point);
    const auto by_comma = plain_number(cell, DecimalMark::comma);
    // Unlike "n/a", a cell such as "1,2,3" or "2.0.1" shows that the column holds no quantities.
    if (!by_point && !by_comma) {
      is_text = is_text || (cell.find_first_of(".,") != Bytes::npos &&
                            cell.find_first_not_of("0123456789.,") == Bytes::npos);
    } else if (!by_point || !by_comma) {
      (by_point ? needs_point : needs_comma) = true;
    } else if (by_point != by_comma && cell.find(',') != Bytes::npos && doubtful.empty()) {
      doubtful = "line " + std::to_string(line) + ": '" + cell + "' can be " + *by_comma + " or " +
                 *by_point + "; write one of these instead";
    }
  }

  bool needs_point = false, needs_comma = false, is_text = false;
  Bytes doubtful;  // Describes the first cell with a comma that is a number in both notations.
};

Result<Bytes> decode_csv_text(BytesView saved) {
  if (saved.starts_with("PK\3\4") || saved.starts_with("\xd0\xcf\x11\xe0")) {
    return Error{Errc::invalid, "it is a workbook or an archive; save it as \"CSV UTF-8\""};
  }
  auto text = decode_saved_text(saved);
  if (!text) return text.error();
  if (const auto checked = check_utf8(*text); !checked) return checked.error();
  return text;
}

Result<CsvTable> CsvTable::parse(BytesView saved) {
  auto text = decode_csv_text(saved);
  if (!text) return text.error();
  CsvTable table;
  table.text_ = std::move(*text);
  table.layout_ = find_csv_layout(table.text_);
  CsvRecord& columns = table.columns_;
  for (BytesView rest = BytesView{table.text_}.substr(table.layout_.header_offset);
       used_width(columns) == 0;) {
    if (rest.empty()) return Error{Errc::invalid, "it is empty; it needs a header and rows"};
    table.layout_.header_offset = table.text_.size() - rest.size();
    if (take_csv_record(rest, table.layout_.separator, columns)) continue;
    const BytesView before = BytesView{table.text_}.substr(0, table.layout_.header_offset);
    return line_error(count_lines(before) + 1, ": misplaced quote");
  }
  columns.resize(used_width(columns));
  if (columns.size() > columns_max) {
    return Error{Errc::invalid, "it has more than " + std::to_string(columns_max) + " columns"};
  }
  while (columns[table.margin_].empty()) ++table.margin_;
  columns.erase(columns.begin(), columns.begin() + static_cast<std::ptrdiff_t>(table.margin_));
  if (const auto chosen = table.choose_notations(); !chosen) return chosen.error();
  return table;
}

Result<void> CsvTable::each_record(const std::function<Result<void>(Row&)>& visit) const {
  BytesView rest = BytesView{text_}.substr(layout_.header_offset);
  std::size_t line = count_lines(BytesView{text_}.substr(0, layout_.header_offset)) + 1;
  Row row;
  CsvRecord& cells = row.cells;
  for (bool is_header = true; !rest.empty(); is_header = false) {
    const BytesView from = rest;
    row.line = line;
    if (!take_csv_record(rest, layout_.separator, cells)) {
      return line_error(line, ": misplaced quote");
    }
    line += count_lines(from.substr(0, from.size() - rest.size()));
    const auto margin = static_cast<std::ptrdiff_t>(std::min(margin_, cells.size()));
    cells.erase(cells.begin(), cells.begin() + margin);
    if (is_header || used_width(cells) == 0) continue;
    if (used_width(cells) > columns_.size()) {
      return line_error(row.line, " has " + std::to_string(used_width(cells)) +
                                      " columns, the header has " +
                                      std::to_string(columns_.size()) + ": " + list_cells(cells) +
                                      " under " + list_cells(columns_));
    }
    row.cells_given = std::min(cells.size(), columns_.size());
    cells.resize(columns_.size());
    if (auto visited = visit(row); !visited) return visited;
  }
  return {};
}

// A column's own cells decide first, then those of the other columns, then the separator.
Result<void> CsvTable::choose_notations() {
  std::vector<Evidence> seen(columns_.size());
  const auto read = each_record([&](const Row& row) {
    for (std::size_t i = 0; i < seen.size(); ++i) seen[i].add(row.cells[i], row.line);
    return Result<void>{};
  });
  if (!read) return read.error();
  bool has_point = false, has_comma = false;
  for (Evidence& column : seen) {
    column.is_text = column.is_text || (column.needs_point && column.needs_comma);
    has_point = has_point || (column.needs_point && !column.is_text);
    has_comma = has_comma || (column.needs_comma && !column.is_text);
  }
  const bool is_comma_file = has_comma && !has_point && layout_.separator != ',';
  for (const Evidence& column : seen) {
    std::optional<DecimalMark>& mark = marks_.emplace_back();
    if (column.is_text) continue;
    if (column.needs_point || column.needs_comma) {
      mark = column.needs_point ? DecimalMark::point : DecimalMark::comma;
    } else if (column.doubtful.empty()) {
      mark = is_comma_file ? DecimalMark::comma : DecimalMark::point;
    } else if (has_point != has_comma) {
      mark = has_point ? DecimalMark::point : DecimalMark::comma;
    } else if (!has_point && layout_.separator == ';') {
      mark = DecimalMark::comma;
    } else if (ambiguity_.empty()) {
      ambiguity_ = column.doubtful;
    }
  }
  return {};
}

Result<void> CsvTable::each_row(const std::function<Result<void>(const Row&)>& visit) const {
  return each_record([&](Row& row) {
    for (std::size_t i = 0; i < marks_.size(); ++i) {
      const std::optional<DecimalMark>& mark = marks_[i];
      auto number = mark ? plain_number(row.cells[i], *mark) : std::nullopt;
      if (number) row.cells[i] = std::move(*number);
    }
    return visit(row);
  });
}

Bytes list_cells(const CsvRecord& cells) {
  constexpr std::size_t listed_max = 12, cell_bytes_max = 60;
  Bytes text;
  for (std::size_t i = 0; i < std::min(cells.size(), listed_max); ++i) {
    BytesView cell = BytesView{cells[i]}.substr(0, cell_bytes_max);
    while (!is_utf8(cell)) cell.remove_suffix(1);
    text.append(i == 0 ? "'" : ", '").append(cell).append("'");
  }
  std::ranges::replace_if(text, [](char c) { return static_cast<unsigned char>(c) < ' '; }, ' ');
  return cells.size() > listed_max ? text + ", ..." : text;
}

}  // namespace naru::broker
