// broker/text/csv_layout.cpp
#include "broker/text/csv_layout.hpp"

#include <algorithm>
#include <span>

#include "broker/text/number_notation.hpp"
#include "broker/text/saved_text.hpp"
#include "broker/text/time_text.hpp"

namespace naru::broker {
namespace {

constexpr std::size_t sampled_records = 64;
constexpr std::size_t named_records_max = 16;  // A wanted name is sought in so many records.
constexpr BytesView no_break_space = "\u00a0";

void skip_padding(BytesView& text, char separator) {
  while (!text.starts_with(separator)) {
    if (text.starts_with(no_break_space)) {
      text.remove_prefix(no_break_space.size());
    } else if (text.starts_with(' ') || text.starts_with('\t')) {
      text.remove_prefix(1);
    } else {
      return;
    }
  }
}

BytesView without_trailing_padding(BytesView cell) {
  while (cell.ends_with(' ') || cell.ends_with('\t') || cell.ends_with(no_break_space)) {
    cell.remove_suffix(cell.ends_with(no_break_space) ? no_break_space.size() : 1);
  }
  return cell;
}

// REQUIRES: `text` starts with a quote.
bool take_quoted_cell(BytesView& text, Bytes& cell) {
  while (true) {
    const std::size_t quote = text.find('"', 1);
    if (quote == BytesView::npos) return false;
    cell.append(text.substr(1, quote - 1));
    text.remove_prefix(quote + 1);
    if (!text.starts_with('"')) return true;
    cell.push_back('"');
  }
}

// What decides whether a record is a title, the header or a row.
struct RecordShape {
  std::size_t offset = 0;
  std::size_t cells = 0, width = 0;
  std::size_t filled = 0;  // The cells that are not empty.
  bool has_number = false, has_date = false;
  bool follows_gap = false;
  bool has_spaced_comma = false;  // As prose has.
  std::optional<NamedColumn> named{};
};

bool is_number_cell(const Bytes& cell) {
  return plain_number(cell, DecimalMark::point) || plain_number(cell, DecimalMark::comma);
}

bool is_date_cell(const Bytes& cell) { return parse_time_text(cell).has_value(); }

std::vector<RecordShape> sample_records(BytesView whole, std::size_t offset, char separator,
                                        ColumnNames wanted) {
  std::vector<RecordShape> shapes;
  BytesView text = whole.substr(offset);
  CsvRecord cells;
  bool follows_gap = false;
  while (!text.empty() && shapes.size() < sampled_records) {
    offset = whole.size() - text.size();
    if (!take_csv_record(text, separator, cells)) break;
    const std::size_t width = used_width(cells);
    if (width != 0) {
      const BytesView line = whole.substr(offset, whole.size() - text.size() - offset);
      shapes.push_back({
          .offset = offset,
          .cells = cells.size(),
          .width = width,
          .filled = cells.size() - static_cast<std::size_t>(std::ranges::count(cells, Bytes{})),
          .has_number = std::ranges::any_of(cells, is_number_cell),
          .has_date = std::ranges::any_of(cells, is_date_cell),
          .follows_gap = follows_gap,
          .has_spaced_comma = line.contains(", "),
          .named =
              shapes.size() < named_records_max ? find_named_column(cells, wanted) : std::nullopt,
      });
    }
    follows_gap = width == 0;
  }
  return shapes;
}

// A title is narrower than the table, or is set apart from the header by an empty row.
bool is_title(std::span<const RecordShape> from) {
  if (from.size() < 3) return false;
  std::vector<std::size_t> widths;
  for (const RecordShape& each : from.subspan(1)) widths.push_back(each.width);
  std::ranges::sort(widths);
  if (from[0].width < widths[widths.size() / 2]) return true;
  const bool is_prose =
      from[0].has_number || (from[0].has_spaced_comma && !from[1].has_spaced_comma);
  if (from[0].width == from[1].width && !is_prose) return false;
  return from[1].follows_gap && !from[1].has_number && !from[2].follows_gap && from[2].has_number &&
         from[1].width > 1 && from[1].width >= from[2].width;
}

// Returns true if `row` has values or punctuation that `header` lacks.
bool reads_like_title(const RecordShape& row, const RecordShape& header) {
  const auto has_value = [](const RecordShape& each) { return each.has_number || each.has_date; };
  return (has_value(row) && !has_value(header)) ||
         (row.has_spaced_comma && !header.has_spaced_comma);
}

// Returns true if the first record can be a title although it has a wanted name, like "Devices,4".
bool may_be_named_title(std::span<const RecordShape> from, ColumnNames wanted) {
  const RecordShape& row = from[0];
  if (from.size() > 1 && from[1].follows_gap && reads_like_title(row, from[1])) return true;
  for (std::size_t i = 1; i < from.size(); ++i) {
    const RecordShape& later = from[i];
    if (!later.named || !row.named) continue;
    if (row.filled == 1 && later.filled > 1) return true;
    if (later.named == row.named) continue;  // Joined exports repeat their header.
    const bool is_more_specific = row.filled > 1 && later.named->name < row.named->name;
    if (reads_like_title(row, later) || (later.follows_gap && (i == 1 || is_more_specific)))
      return true;
    // A title has the name in the plural, as "Report,Devices" above "device,depot".
    if (i == 1 && is_more_specific && wanted[row.named->name].ends_with('s')) return true;
  }
  return false;
}

// Returns true if all records above the last are titles. Otherwise the last can be a row of a table
// in which a value is also a wanted name, like the "ID" of Idaho.
bool has_only_titles_above(std::span<const RecordShape> records) {
  const RecordShape& header = records.back();
  bool is_set_apart = false;
  for (std::size_t i = records.size() - 1; i > 0; --i) {
    is_set_apart = is_set_apart || records[i].follows_gap;
    const RecordShape& row = records[i - 1];
    if (row.filled < header.filled) continue;
    if (!is_set_apart || (row.filled > 1 && !reads_like_title(row, header))) return false;
  }
  return true;
}

// Returns the index of the header: the first record that is not a title. If names are wanted, the
// header must have one of them; there is no header if that is in doubt.
std::optional<std::size_t> find_header(std::span<const RecordShape> shapes, ColumnNames wanted) {
  for (std::size_t i = 0; i < shapes.size(); ++i) {
    if (wanted.empty()) {
      if (!is_title(shapes.subspan(i))) return shapes[i].has_number ? 0 : i;
    } else if (shapes[i].named && !may_be_named_title(shapes.subspan(i), wanted)) {
      return has_only_titles_above(shapes.first(i + 1)) ? std::optional{i} : std::nullopt;
    }
  }
  return std::nullopt;
}

// The separator that makes the most records as wide as the header wins. A comma loses a tie,
// because it is also common inside the cells of the other kinds. Returns nothing for one column.
std::optional<char> find_separator(BytesView text, std::size_t start, BytesView separators) {
  std::optional<char> best;
  std::ptrdiff_t best_fit = 0;
  for (const char separator : separators) {
    const std::vector<RecordShape> shapes = sample_records(text, start, separator, {});
    const auto header = find_header(shapes, {});
    if (!header) continue;
    const auto table = std::span{shapes}.subspan(*header);
    const std::size_t width = table.front().width;
    const std::ptrdiff_t fit = std::ranges::count_if(table, [width](const RecordShape& each) {
      return width > 1 && each.cells >= width && each.width <= width;
    });
    if (fit <= best_fit) continue;
    best_fit = fit;
    best = separator;
  }
  return best;
}

}  // namespace

bool take_csv_record(BytesView& text, char separator, CsvRecord& cells) {
  cells.clear();
  const auto is_end = [separator](char c) { return c == separator || c == '\n'; };
  while (true) {
    Bytes& cell = cells.emplace_back();
    skip_padding(text, separator);
    if (text.starts_with('"')) {
      if (!take_quoted_cell(text, cell)) return false;
      skip_padding(text, separator);
    } else {
      const auto size = static_cast<std::size_t>(std::ranges::find_if(text, is_end) - text.begin());
      cell = without_trailing_padding(text.substr(0, size));
      text.remove_prefix(size);
    }
    if (text.empty()) return true;
    const char end = text.front();
    text.remove_prefix(1);
    if (end != separator) return end == '\n';
  }
}

std::size_t used_width(const CsvRecord& cells) {
  std::size_t width = cells.size();
  while (width > 0 && cells[width - 1].empty()) --width;
  return width;
}

std::optional<NamedColumn> find_named_column(const CsvRecord& cells, ColumnNames names) {
  std::optional<NamedColumn> best;
  for (std::size_t column = 0; column < cells.size() && !names.empty(); ++column) {
    Bytes cell = fold_case(cells[column]);
    std::erase_if(cell, [](char c) { return c == ' ' || c == '_' || c == '-'; });
    const auto name = static_cast<std::size_t>(std::ranges::find(names, cell) - names.begin());
    if (name < (best ? best->name : names.size())) best = {name, column};
  }
  return best;
}

CsvLayout find_csv_layout(BytesView text, ColumnNames wanted) {
  constexpr std::size_t hint_size = 6;  // Excel's first line "sep=;".
  const bool has_hint = text.starts_with("sep=") && text.find('\n') == hint_size - 1;
  const BytesView separators = has_hint ? text.substr(hint_size - 2, 1) : "\t;,";
  const std::size_t start = text.starts_with("sep=") ? text.find('\n') + 1 : 0;
  const std::optional<char> found = find_separator(text, start, separators);
  CsvLayout layout{found.value_or(separators.back()), start};
  if (!found && wanted.empty()) return layout;
  // A spreadsheet can save one column with an empty one beside it.
  if (!text.contains(layout.separator) && text.contains(';')) layout.separator = ';';
  const std::vector<RecordShape> shapes = sample_records(text, start, layout.separator, wanted);
  if (const auto header = find_header(shapes, wanted)) {
    layout.header_offset = shapes[*header].offset;
    if (const auto& named = shapes[*header].named) layout.wanted_column = named->column;
  }
  return layout;
}

}  // namespace naru::broker
