// broker/text/device_ids.cpp
#include "broker/text/device_ids.hpp"

#include <algorithm>
#include <array>
#include <optional>
#include <span>

#include "broker/text/csv_table.hpp"
#include "broker/text/saved_text.hpp"

namespace naru::broker {
namespace {

// The most specific first: beside `device`, a column `id` is usually a row number.
constexpr auto id_column_names =
    std::to_array<BytesView>({"clientid", "deviceid", "thingname", "device", "devices", "deviceno",
                              "deveui", "vehicleid", "id"});
constexpr std::ptrdiff_t sheet_lines_max = 200'000, sheet_cells_max = 1'000'000;

struct ListRow {
  std::size_t line = 0;
  CsvRecord cells;  // Up to the last that is not empty.
};

struct IdList {
  std::vector<ListRow> rows;             // Without titles, empty rows and repeated headers.
  std::optional<std::size_t> id_column;  // Set if the first row is a header.
};

Error list_error(const ListRow& row, BytesView fault) {
  return {Errc::invalid,
          ("line " + std::to_string(row.line) + " (" + list_cells(row.cells) + ") ").append(fault)};
}

std::size_t filled_cells(const ListRow& row) {
  return row.cells.size() - static_cast<std::size_t>(std::ranges::count(row.cells, Bytes{}));
}

Result<IdList> read_id_list(BytesView text) {
  const CsvLayout layout = find_csv_layout(text, id_column_names);
  const auto lines_in = [](BytesView part) {
    return static_cast<std::size_t>(std::ranges::count(part, '\n'));
  };
  ListRow row{1 + lines_in(text.substr(0, layout.header_offset)), {}};
  text.remove_prefix(layout.header_offset);
  IdList list{{}, layout.wanted_column};
  while (!text.empty()) {
    const BytesView from = text;
    if (!take_csv_record(text, layout.separator, row.cells))
      return list_error(row, "has a misplaced quote");
    row.cells.resize(used_width(row.cells));
    const bool follows_header = list.id_column && !list.rows.empty();
    // Joined exports repeat their header.
    if (!row.cells.empty() && !(follows_header && row.cells == list.rows[0].cells)) {
      if (follows_header && *list.id_column < row.cells.size() &&
          find_named_column({row.cells[*list.id_column]}, id_column_names))
        return list_error(row, "is a second header; remove the lines above it, or split the file");
      list.rows.push_back(row);
    }
    row.line += lines_in(from.substr(0, from.size() - text.size()));
  }
  return list;
}

// Runs before the text is split, because an empty cell takes 32 times its size in memory.
Result<void> check_sheet_size(BytesView text) {
  const std::ptrdiff_t lines = std::ranges::count(text, '\n');
  if (lines > sheet_lines_max)
    return Error{Errc::invalid, "it has more than 200,000 lines; split it"};
  Bytes separators = ",;\t";
  if (text.starts_with("sep=")) separators += text.substr(4, 1);
  for (const char separator : separators) {
    if (lines + std::ranges::count(text, separator) > sheet_cells_max)
      return Error{Errc::invalid, "it has more than 1,000,000 cells; split it"};
  }
  return {};
}

bool is_label_of_totals(BytesView cell) {
  constexpr auto labels =
      std::to_array<BytesView>({"total", "totals", "subtotal", "grand total", "sum"});
  if (cell.ends_with(':')) cell.remove_suffix(1);
  return std::ranges::count(labels, BytesView{fold_case(cell)}) != 0;
}

Result<DeviceSheet> read_sheet(const ListRow& header, std::size_t id_column,
                               std::span<const ListRow> rows) {
  const CsvRecord& names = header.cells;
  DeviceSheet sheet{header.line, {}, {}};
  for (std::size_t i = 0; i < names.size(); ++i) {
    if (i != id_column && !names[i].empty()) sheet.columns.push_back(names[i]);
  }
  for (const ListRow& row : rows) {
    if (row.cells.size() > names.size()) return list_error(row, "has more columns than the header");
    if (id_column >= row.cells.size() || row.cells[id_column].empty())
      return list_error(row, "has no device id");
    const Bytes& device = row.cells[id_column];
    if (is_label_of_totals(device)) return list_error(row, "is a row of totals; remove it");
    CsvRecord cells;
    for (std::size_t i = 0; i < row.cells.size(); ++i) {
      if (names[i].empty() && !row.cells[i].empty())
        return list_error(row, "has a value in a column without a header");
      if (i != id_column && !names[i].empty()) cells.push_back(row.cells[i]);
    }
    cells.resize(used_width(cells));
    sheet.rows.push_back({row.line, device, std::move(cells)});
  }
  return sheet;
}

}  // namespace

Result<std::vector<Bytes>> parse_device_ids(BytesView saved) {
  const auto text = decode_csv_text(saved);
  if (!text) return text.error();
  const auto list = read_id_list(*text);
  if (!list) return list.error();
  const auto& [rows, id_column] = *list;
  std::vector<Bytes> ids;
  for (const ListRow& row : std::span{rows}.subspan(id_column ? 1 : 0)) {
    if (!id_column && filled_cells(row) > 1) {
      return list_error(row,
                        "has several columns; give the column of the ids the header 'device' and "
                        "remove any title, or put an id with a separator in double quotes");
    }
    if (id_column && row.cells.size() > rows[0].cells.size()) {
      return list_error(row, "has more columns than the header");
    }
    const std::size_t column = id_column.value_or(row.cells.size() - 1);
    if (column >= row.cells.size() || row.cells[column].empty())
      return list_error(row, "has no device id");
    ids.push_back(row.cells[column]);
  }
  return ids;
}

Result<DeviceSheet> parse_device_sheet(BytesView saved) {
  const auto text = decode_csv_text(saved);
  if (!text) return text.error();
  if (const auto checked = check_sheet_size(*text); !checked) return checked.error();
  const auto list = read_id_list(*text);
  if (!list) return list.error();
  const auto& [rows, id_column] = *list;
  if (rows.empty()) return Error{Errc::invalid, "it is empty; it needs a header and rows"};
  if (id_column && filled_cells(rows[0]) > 1)
    return read_sheet(rows[0], *id_column, std::span{rows}.subspan(1));
  return list_error(rows[0],
                    "is not a valid header; remove any title, name the column of the ids 'device', "
                    "and add at least one other column");
}

}  // namespace naru::broker
