// tools/naru/manage/device_list.cpp
#include "tools/naru/manage/device_list.hpp"

#include <algorithm>
#include <iostream>
#include <iterator>
#include <optional>
#include <vector>

#include "broker/session/command/ledger.hpp"
#include "broker/text/csv_table.hpp"
#include "broker/text/device_ids.hpp"
#include "broker/text/take_until.hpp"
#include "storage/base/options.hpp"
#include "tools/naru/cli/file_argument.hpp"

namespace naru::tools {
namespace {

using DeviceIds = std::vector<Bytes>;

constexpr BytesView column_gap = "  ";  // The least that a table has between two cells.

bool is_printed_time(BytesView cell) {
  const auto matches = [](char given, char form) {
    return form == '0' ? given >= '0' && given <= '9' : given == form;
  };
  return std::ranges::equal(cell, BytesView{"0000-00-00T00:00:00.000Z"}, matches);
}

// Returns true for the cells of a result from STATE on. The check is strict, because the first
// column of any other table need not have the ids.
bool is_outcome(BytesView cells) {
  const BytesView state = broker::take_word(cells);
  const BytesView since = broker::take_word(cells);
  const BytesView rest = trim(cells);
  if (is_printed_time(since)) return broker::command_state(state).has_value();
  const bool is_word = state.find_first_not_of("abcdefghijklmnopqrstuvwxyz_") == BytesView::npos;
  return is_word && since == "-" && rest.ends_with('-');  // A device without a command.
}

bool is_table_header(BytesView line) {
  return line.find('\t') == BytesView::npos && broker::take_word(line) == "DEVICE" &&
         broker::take_word(line) == "STATE" && broker::take_word(line) == "SINCE";
}

// Returns the device of a line of results, or nothing for another line. Cells have no quoting.
std::optional<BytesView> find_result_device(BytesView line) {
  if (line.find('\t') != BytesView::npos) {
    const BytesView device = broker::take_until(line, '\t');
    return !device.empty() && is_outcome(line) ? std::optional{device} : std::nullopt;
  }
  line = trim(line);
  // An id can contain a gap itself.
  for (std::size_t gap = line.find(column_gap); gap != BytesView::npos;
       gap = line.find(column_gap, line.find_first_not_of(' ', gap))) {
    if (is_outcome(line.substr(gap))) return line.substr(0, gap);
  }
  return std::nullopt;
}

// A line with tabs counts only as the first line, because below a header it is CSV. A line of a
// table counts anywhere, because CSV would take that whole line for an id.
bool has_result_lines(BytesView text) {
  for (bool is_first = true; !text.empty();) {
    const BytesView line = broker::take_until(text, '\n');
    if (trim(line).empty()) continue;
    const bool counts = is_first || line.find('\t') == BytesView::npos;
    if (counts && (is_table_header(line) || find_result_device(line))) return true;
    is_first = false;
  }
  return false;
}

Result<DeviceIds> parse_result_lines(BytesView text) {
  DeviceIds ids;
  for (std::size_t number = 1; !text.empty(); ++number) {
    const BytesView line = broker::take_until(text, '\n');
    if (trim(line).empty() || is_table_header(line)) continue;
    const std::optional<BytesView> device = find_result_device(line);
    if (!device) {
      return Error{Errc::invalid,
                   "line " + std::to_string(number) + " (" + broker::list_cells({Bytes{line}}) +
                       ") is not a row of `naru campaign results`, but other lines are; remove "
                       "it, or list only ids"};
    }
    ids.emplace_back(*device);
  }
  return ids;
}

bool is_array_of_objects(BytesView text) {
  constexpr BytesView blanks = " \t\n";
  const std::size_t open = text.find_first_not_of(blanks);
  if (open == BytesView::npos || text[open] != '[') return false;
  const std::size_t next = text.find_first_not_of(blanks, open + 1);
  if (next == BytesView::npos) return false;
  return text[next] == '{' || (text[next] == ']' && next == text.find_last_not_of(blanks));
}

Result<DeviceIds> parse_result_array(BytesView text) {
  const std::optional<Json> results = read_json(text);
  if (!results) {
    return Error{Errc::invalid,
                 "it is not valid JSON; give the whole output of one `naru campaign results`"};
  }
  DeviceIds ids;
  for (const Json& result : *results) {
    const Json device = find_member(result, "device");
    if (!device.is_string()) {
      return Error{Errc::invalid, "element " + std::to_string(ids.size() + 1) +
                                      " has no string \"device\"; give the output of `naru "
                                      "campaign results`, or list only ids"};
    }
    ids.push_back(device.get<Bytes>());
  }
  return ids;
}

Result<DeviceIds> parse_device_list(BytesView saved) {
  const auto text = broker::decode_csv_text(saved);
  if (!text) return text.error();
  if (is_array_of_objects(*text)) return parse_result_array(*text);
  if (has_result_lines(*text)) return parse_result_lines(*text);
  return broker::parse_device_ids(saved);
}

}  // namespace

Result<Json> read_device_list(const std::string& path) {
  const bool is_input = path == "-";
  const Result<Bytes> saved =
      is_input ? Result<Bytes>{Bytes{std::istreambuf_iterator<char>{std::cin}, {}}}
               : read_file(path);
  if (!saved) return saved.error();
  const std::string name = is_input ? "standard input" : path;
  const auto ids = parse_device_list(*saved);
  if (!ids) return Error{Errc::invalid, name + ": " + ids.error().text};
  if (ids->empty()) return Error{Errc::refused, name + ": it lists no devices, so nothing is sent"};
  return Json(*ids);
}

}  // namespace naru::tools
