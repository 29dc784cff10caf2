#include "broker/rules/lookup_table.hpp"

#include <algorithm>

#include "broker/text/csv_table.hpp"
#include "broker/text/json/number_text.hpp"
#include "broker/text/saved_text.hpp"

namespace naru::broker {

namespace {

Error bad(Bytes text) { return {Errc::invalid, std::move(text)}; }

}  // namespace

std::size_t find_column(const std::vector<Bytes>& columns, BytesView name) {
  auto found = std::ranges::find(columns, name);
  if (found == columns.end()) found = std::ranges::find(columns, fold_case(name), fold_case);
  return static_cast<std::size_t>(found - columns.begin());
}

Result<LookupTable> LookupTable::parse(BytesView saved, BytesView key_name) {
  const auto text = decode_saved_text(saved);
  const std::size_t begin = text ? text->find_first_not_of(" \t\n") : 0;
  if (begin == BytesView::npos) return bad("it is empty; it needs a header such as device_no,name");
  LookupTable table;
  table.is_csv_ = !text || (*text)[begin] != '[';
  std::vector<std::size_t> places;
  const auto read = table.is_csv_ ? table.read_csv(saved, places) : table.read_json(*text, places);
  if (!read) return read.error();
  const std::size_t first = key_name.empty() ? 0 : find_column(table.columns_, key_name);
  if (first == table.columns_.size()) {
    return bad("lookup_key '" + Bytes{key_name} + "' is not among its columns, which are " +
               list_cells(table.columns_));
  }
  const std::size_t end = table.is_csv_ || !key_name.empty() ? first + 1 : table.columns_.size();
  std::vector<Key>& keys = table.keys_;
  for (std::size_t column = first; column < end; ++column) {
    keys.push_back(table.make_key(column, places));
    if (keys.size() <= keys_max) continue;
    const auto faulty = std::ranges::find_if(keys.begin() + 1, keys.end(),
                                             [](const Key& each) { return !each.fault.empty(); });
    keys.erase(faulty == keys.end() ? faulty - 1 : faulty);
  }
  if (std::ranges::count(keys, Bytes{}, &Key::fault) == 0) return bad(keys.front().fault);
  return table;
}

LookupTable::Key LookupTable::make_key(std::size_t column,
                                       const std::vector<std::size_t>& places) const {
  Key key{columns_[column], {}, {}, {}};
  for (std::size_t row = 0; row < rows_.size(); ++row) {
    Texts texts;
    const Value value = cell(rows_[row], key.name, texts);
    Bytes text;
    if (!value.is_null()) append_plain(text, value);
    if (text.empty() || !key.by_text.emplace(text, row).second) {
      const Bytes place = (is_csv_ ? "line " : "object ") + std::to_string(places[row]) + ": ";
      const Bytes fault = text.empty() ? "it has no " + key.name
                                       : key.name + " " + list_cells({text}) + " is a duplicate";
      return {key.name, place + fault, {}, {}};
    }
    if (number_in_cell(value).is_number()) key.by_number.emplace(canonical_number(text), row);
  }
  return key;
}

Result<void> LookupTable::read_csv(BytesView saved, std::vector<std::size_t>& places) {
  const auto csv = CsvTable::parse(saved);
  if (!csv) return csv.error();
  columns_ = csv->columns();
  ambiguity_ = csv->ambiguity();
  return csv->each_row([&](const CsvTable::Row& read) -> Result<void> {
    if (read.cells_given != columns_.size()) {
      return bad("line " + std::to_string(read.line) + " has " + std::to_string(read.cells_given) +
                 " columns, the header has " + std::to_string(columns_.size()) + ": " +
                 list_cells(read.cells) + " under " + list_cells(columns_));
    }
    Row& row = rows_.emplace_back(columns_.size());
    for (std::size_t i = 0; i < row.size(); ++i) {
      if (!read.cells[i].empty()) append_json_text(row[i], read.cells[i]);
    }
    places.push_back(read.line);
    return {};
  });
}

Result<void> LookupTable::read_json(BytesView text, std::vector<std::size_t>& places) {
  if (const auto fault = find_json_fault(text)) {
    const auto line = std::ranges::count(text.substr(0, *fault), '\n') + 1;
    return bad("line " + std::to_string(line) + ": the file is not valid JSON");
  }
  JsonWalk objects{text.substr(text.find('['))};
  JsonWalk::Entry object, member;
  for (std::size_t number = 1; objects.next(object); ++number) {
    const Bytes here = "object " + std::to_string(number);
    if (object.value.kind != JsonSpan::Kind::object) return bad(here + " is not a JSON object");
    Row row(columns_.size());
    JsonWalk members{object.value.raw};
    while (members.next(member)) {
      Bytes scratch;
      const BytesView name = said({JsonSpan::Kind::text, member.name}, scratch);
      const auto column = std::ranges::find(columns_, name);
      const auto place = static_cast<std::size_t>(column - columns_.begin());
      if (column == columns_.end()) columns_.emplace_back(name);
      row.resize(columns_.size());
      if (member.value.kind != JsonSpan::Kind::null) row[place] = member.value.raw;
    }
    if (row.empty()) return bad(here + " is empty");
    rows_.push_back(std::move(row));
    places.push_back(number);
  }
  if (columns_.empty()) return bad("it has no object");
  return {};
}

const LookupTable::Key* LookupTable::find_key(BytesView name) const {
  const std::size_t column = find_column(columns_, name);
  if (column == columns_.size()) return nullptr;
  const auto key = std::ranges::find(keys_, columns_[column], &Key::name);
  return key == keys_.end() ? nullptr : &*key;
}

const LookupTable::Row* LookupTable::find_row(const Key& key, const Value& value) const {
  Bytes text;
  append_plain(text, value);
  if (const auto row = key.by_text.find(text); row != key.by_text.end()) return &rows_[row->second];
  if (!value.is_number()) return nullptr;
  const auto row = key.by_number.find(canonical_number(text));
  return row == key.by_number.end() ? nullptr : &rows_[row->second];
}

Value LookupTable::cell(const Row& row, BytesView column, Texts& texts) const {
  const std::size_t at = find_column(columns_, column);
  if (at >= row.size() || row[at].empty()) return {};
  Value value = value_of({kind_of_json(row[at].front()), row[at]}, texts);
  value.is_cell = value.kind == Value::Kind::text;
  return value;
}

}  // namespace naru::broker
