// broker/text/csv_layout.cpp
#include "broker/text/csv_layout.hpp"

#include <algorithm>
#include <span>

#include "broker/text/number_notation.hpp"

namespace naru::broker {
namespace {

constexpr std::size_t sampled_records = 64;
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
  bool has_number = false;
  bool follows_gap = false;
  bool has_spaced_comma = false;  // As prose has.
};

bool is_number_cell(const Bytes& cell) {
  return plain_number(cell, DecimalMark::point) || plain_number(cell, DecimalMark::comma);
}

std::vector<RecordShape> sample_records(BytesView whole, std::size_t offset, char separator) {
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
      shapes.push_back({offset, cells.size(), width, std::ranges::any_of(cells, is_number_cell),
                        follows_gap, line.find(", ") != BytesView::npos});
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

std::size_t find_header(std::span<const RecordShape> shapes) {
  std::size_t header = 0;
  while (is_title(shapes.subspan(header))) ++header;
  return shapes[header].has_number ? 0 : header;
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

// The separator that makes the most records as wide as the header wins. A comma loses a tie,
// because it is also common inside the cells of the other kinds.
CsvLayout find_csv_layout(BytesView text) {
  constexpr std::size_t hint_size = 6;  // Excel's first line "sep=;".
  const bool has_hint = text.starts_with("sep=") && text.find('\n') == hint_size - 1;
  const BytesView separators = has_hint ? text.substr(hint_size - 2, 1) : "\t;,";
  CsvLayout best{separators.back(), has_hint ? hint_size : 0};
  const std::size_t start = best.header_offset;
  std::ptrdiff_t best_fit = 0;
  for (const char separator : separators) {
    const std::vector<RecordShape> shapes = sample_records(text, start, separator);
    if (shapes.empty()) continue;
    const auto table = std::span{shapes}.subspan(find_header(shapes));
    const std::size_t width = table.front().width;
    const std::ptrdiff_t fit = std::ranges::count_if(table, [width](const RecordShape& each) {
      return width > 1 && each.cells >= width && each.width <= width;
    });
    if (fit <= best_fit) continue;
    best_fit = fit;
    best = {separator, table.front().offset};
  }
  return best;
}

}  // namespace naru::broker
