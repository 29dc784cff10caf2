// broker/fleet/device/tag_sheet.cpp
#include "broker/fleet/device/tag_sheet.hpp"

#include <algorithm>
#include <map>

#include "broker/text/csv_table.hpp"

namespace naru::broker {
namespace {

Error sheet_error(std::size_t line, const Bytes& fault) {
  return {Errc::invalid, "line " + std::to_string(line) + ": " + fault};
}

}  // namespace

Result<TagSheet> TagSheet::parse(BytesView saved) {
  auto read = parse_device_sheet(saved);
  if (!read) return read.error();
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
