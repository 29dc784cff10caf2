// tools/naru/fleet/recording.cpp
#include "tools/naru/fleet/recording.hpp"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <limits>
#include <map>

#include "broker/text/csv_table.hpp"
#include "broker/text/parse_number.hpp"
#include "broker/text/saved_text.hpp"
#include "storage/base/check.hpp"

namespace naru::tools {
namespace {

constexpr std::string_view track_column = "track_id";
constexpr double missing = std::numeric_limits<double>::quiet_NaN();

double to_number(std::string_view text) {
  if (text.starts_with('+')) text.remove_prefix(1);
  const double value = broker::parse_number<double>(text).value_or(missing);
  return std::isfinite(value) ? value : missing;
}

// Which cells of a line are signals, which one names the vehicle.
struct Columns {
  static constexpr std::size_t none = std::numeric_limits<std::size_t>::max();

  std::vector<std::size_t> cells;
  std::vector<std::string> signals;
  std::size_t track = none;
};

Columns read_header(const broker::CsvRecord& titles) {
  Columns columns;
  for (std::size_t i = 0; i < titles.size(); ++i) {
    std::string name = signal_name(titles[i]);
    if (name == track_column) columns.track = i;
    if (name.empty() || name == track_column) continue;
    while (std::count(columns.signals.begin(), columns.signals.end(), name) > 0) name += "_2";
    columns.cells.push_back(i);
    columns.signals.push_back(std::move(name));
  }
  return columns;
}

}  // namespace

Recording::Recording(std::string name, std::vector<std::string> signals)
    : name_(std::move(name)), signals_(std::move(signals)) {
  NARU_CHECK(!signals_.empty());
}

std::span<const double> Recording::row(std::size_t index) const {
  NARU_CHECK(index < rows());
  return std::span{values_}.subspan(index * signals_.size(), signals_.size());
}

void Recording::add_row(std::span<const double> values) {
  NARU_CHECK(values.size() == signals_.size());
  values_.insert(values_.end(), values.begin(), values.end());
}

Result<std::vector<Recording>> parse_recordings(std::string_view csv, const std::string& name) {
  const auto fail = [&name](const std::string& why) {
    return Error{Errc::invalid, name + ": " + why};
  };
  const auto table = broker::CsvTable::parse(csv);
  if (!table) return fail(table.error().text);
  if (!table->ambiguity().empty()) return fail(table->ambiguity());
  const Columns columns = read_header(table->columns());
  const auto is_number = [](const std::string& title) { return !std::isnan(to_number(title)); };
  if (columns.signals.empty() || std::ranges::all_of(table->columns(), is_number)) {
    return fail("the header names no signals: " + broker::list_cells(table->columns()) +
                "; a recording is CSV with a header and one row a second");
  }
  std::vector<Recording> recordings;
  std::map<std::string, std::size_t, std::less<>> by_track;
  std::vector<double> values(columns.signals.size());
  const auto read = table->each_row([&](const broker::CsvTable::Row& row) -> Result<void> {
    for (std::size_t i = 0; i < values.size(); ++i) {
      const std::string& cell = row.cells[columns.cells[i]];
      values[i] = to_number(cell);
      if (std::isnan(values[i]) && broker::plain_number(cell, broker::DecimalMark::comma)) {
        return fail("line " + std::to_string(row.line) + ": '" + cell +
                    "' has a decimal comma, but other cells of its column do not");
      }
    }
    if (std::ranges::all_of(values, [](double v) { return std::isnan(v); })) return {};
    const std::string track = columns.track < row.cells.size() ? row.cells[columns.track] : "";
    const auto [at, added] = by_track.try_emplace(track, recordings.size());
    if (added) recordings.emplace_back(track.empty() ? name : name + "#" + track, columns.signals);
    recordings[at->second].add_row(values);
    return {};
  });
  if (!read) return read.error();
  if (recordings.empty()) {
    return fail("no row has a number in it, under " + broker::list_cells(table->columns()));
  }
  return recordings;
}

std::string signal_name(std::string_view title) {
  std::string name;
  for (const char c : broker::fold_case(title.substr(0, title.find('(')))) {
    const bool is_ascii = static_cast<unsigned char>(c) < 0x80;
    if (!is_ascii || (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9')) {
      name += c;
    } else if (!name.empty() && name.back() != '_') {
      name += '_';
    }
  }
  while (!name.empty() && name.back() == '_') name.pop_back();
  return name == "vehicle_speed" ? "speed" : name;
}

void append_number(std::string& json, double value) {
  char text[32];
  const auto [end, error] = std::to_chars(text, text + sizeof text, value);
  NARU_CHECK(error == std::errc{});
  json.append(text, end);
}

void append_signals(std::string& json, const Recording& recording, std::size_t row) {
  const auto values = recording.row(row);
  for (std::size_t i = 0; i < values.size(); ++i) {
    if (std::isnan(values[i])) continue;
    json += ",\"";
    json += recording.signals()[i];
    json += "\":";
    append_number(json, values[i]);
  }
}

}  // namespace naru::tools
