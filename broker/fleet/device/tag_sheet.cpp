// broker/fleet/device/tag_sheet.cpp
#include "broker/fleet/device/tag_sheet.hpp"

#include <algorithm>
#include <array>
#include <map>

#include "broker/text/ascii_case.hpp"
#include "broker/text/csv_table.hpp"

namespace naru::broker {
namespace {

// The dashboard's export of the fleet: see broker/dashboard/web/pages/fleet/export.ts.
constexpr BytesView export_tag_prefix = "tag.", export_signal_prefix = "signal.";
constexpr auto export_facts = std::to_array<BytesView>(
    {"status", "open_alerts", "last_seen", "backlog", "lat", "lon", "position_at"});

Error sheet_error(std::size_t line, const Bytes& fault) {
  return {Errc::invalid, "line " + std::to_string(line) + ": " + fault};
}

// A header such as `status` proves nothing, because a plain sheet can have that tag.
bool marks_export(const Bytes& header) {
  const Bytes name = ascii_lower(header);
  return name.starts_with(export_tag_prefix) || name == "open_alerts";
}

// Returns the key of the tag in a column of an export, or nothing if the column holds no tag.
std::optional<Bytes> find_exported_key(const Bytes& header) {
  const Bytes name = ascii_lower(header);
  if (name.starts_with(export_tag_prefix)) return header.substr(export_tag_prefix.size());
  if (name.starts_with(export_signal_prefix) || std::ranges::contains(export_facts, name))
    return std::nullopt;
  return header;
}

// The export puts an apostrophe before a string that a spreadsheet would run or rewrite.
Bytes without_apostrophe(const Bytes& cell) {
  return cell.size() > 1 && cell.starts_with('\'') ? cell.substr(1) : cell;
}

// Turns an export into a plain sheet, which has a column for each tag and no other.
void reduce_export(DeviceSheet& sheet) {
  CsvRecord keys;
  std::vector<std::size_t> tag_columns;
  for (std::size_t column = 0; column < sheet.columns.size(); ++column) {
    auto key = find_exported_key(sheet.columns[column]);
    if (!key) continue;
    keys.push_back(std::move(*key));
    tag_columns.push_back(column);
  }
  sheet.columns = std::move(keys);
  for (DeviceSheet::Row& row : sheet.rows) {
    CsvRecord cells;
    for (const std::size_t column : tag_columns) {
      if (column >= row.cells.size()) break;
      cells.push_back(without_apostrophe(row.cells[column]));
    }
    cells.resize(used_width(cells));
    row.cells = std::move(cells);
    row.device = without_apostrophe(row.device);
  }
}

}  // namespace

Result<TagSheet> TagSheet::parse(BytesView saved) {
  auto read = parse_device_sheet(saved);
  if (!read) return read.error();
  if (std::ranges::any_of(read->columns, marks_export)) reduce_export(*read);
  if (read->columns.empty())
    return sheet_error(read->header_line, "no column holds a tag; add one, such as 'tag.depot'");
  TagSheet sheet{{read->header_line, std::move(read->columns), {}}};
  for (Bytes& key : sheet.columns) std::ranges::replace(key, '\n', ' ');  // A wrapped header.
  if (const auto checked = check_tags(sheet.change_of({}).tags); !checked)
    return sheet_error(sheet.header_line, checked.error().text);
  std::map<Bytes, std::size_t> places;  // In `sheet.rows`, by device.
  for (Row& row : read->rows) {
    if (const auto checked = check_tags(sheet.change_of(row).tags); !checked)
      return sheet_error(row.line, checked.error().text);
    const auto [place, is_first] = places.emplace(row.device, sheet.rows.size());
    if (is_first) {
      sheet.rows.push_back(std::move(row));
    } else if (const Row& first = sheet.rows[place->second]; first.cells != row.cells) {
      return sheet_error(row.line, "device " + list_cells({row.device}) +
                                       " has other tags in line " + std::to_string(first.line) +
                                       "; remove one of the two");
    }
  }
  if (sheet.rows.empty()) return sheet_error(sheet.header_line, "no device follows the header");
  return sheet;
}

TagChange TagSheet::change_of(const Row& row) const {
  TagChange change{row.device, {}};
  for (std::size_t i = 0; i < columns.size(); ++i)
    change.tags.push_back({columns[i], i < row.cells.size() ? row.cells[i] : Bytes{}});
  return change;
}

}  // namespace naru::broker
