#include "broker/rules/lookup_table.hpp"

#include <algorithm>

namespace naru::broker {

namespace {

constexpr BytesView mark = "\xef\xbb\xbf";  // That spreadsheets put before UTF-8.

Error bad(Bytes text) { return {Errc::invalid, std::move(text)}; }

// Takes a record off the text: cells between commas, in quotes where they hold one, a quote or a
// line's end. False: a quote is not closed, or something stands behind one.
bool take_record(BytesView& text, std::vector<Bytes>& cells) {
  cells.assign(1, {});
  bool was_quoted = false;
  while (!text.empty()) {
    const char c = text.front();
    text.remove_prefix(1);
    if (c == '\n') return true;
    if (c == ',') {
      cells.emplace_back();
      was_quoted = false;
    } else if (c == '"' && cells.back().empty() && !was_quoted) {
      was_quoted = true;
      while (true) {
        const std::size_t quote = text.find('"');
        if (quote == BytesView::npos) return false;
        cells.back().append(text.substr(0, quote));
        text.remove_prefix(quote + 1);
        if (!text.starts_with('"')) break;
        cells.back().push_back('"');
        text.remove_prefix(1);
      }
    } else if (c != '\r' || !(text.empty() || text.starts_with('\n'))) {
      if (was_quoted) return false;
      cells.back().push_back(c);
    }
  }
  return true;
}

}  // namespace

Result<LookupTable> LookupTable::parse(BytesView text) {
  if (text.starts_with(mark)) text.remove_prefix(mark.size());
  LookupTable table;
  const std::size_t begin = text.find_first_not_of(" \t\r\n");
  if (begin == BytesView::npos) return bad("it is empty; it needs a header such as device_no,name");
  const auto read = text[begin] == '[' ? table.read_json(text) : table.read_csv(text);
  if (!read) return read.error();
  return table;
}

Result<void> LookupTable::add(Row row) {
  Bytes key, scratch;
  if (!row.front().empty()) {
    key = row.front().starts_with('"') ? said({JsonSpan::Kind::text, row.front()}, scratch)
                                       : BytesView{row.front()};
  }
  if (key.empty()) return bad("it has no " + columns_.front());
  if (!rows_.emplace(key, std::move(row)).second) {
    return bad(columns_.front() + " '" + key + "' is a duplicate");
  }
  return {};
}

Result<void> LookupTable::read_csv(BytesView text) {
  const BytesView whole = text;
  std::vector<Bytes> cells;
  const auto here = [&] {  // The line that was read last.
    const BytesView read = whole.substr(0, whole.size() - text.size());
    return "line " +
           std::to_string(std::ranges::count(read, '\n') + (read.ends_with('\n') ? 0 : 1));
  };
  while (!text.empty()) {
    if (!take_record(text, cells)) return bad(here() + ": misplaced quote");
    if (cells.size() == 1 && cells.front().empty()) continue;
    if (columns_.empty()) {
      columns_ = cells;
      if (columns_.front().empty()) return bad(here() + ": the first column has no name");
      continue;
    }
    if (cells.size() != columns_.size()) {
      return bad(here() + " has " + std::to_string(cells.size()) + " columns, the header has " +
                 std::to_string(columns_.size()));
    }
    Row row(cells.size());
    for (std::size_t i = 0; i < cells.size(); ++i) {
      if (cells[i].empty()) continue;
      append_json_text(row[i], cells[i]);
      if (!is_json(row[i])) return bad(here() + " is not UTF-8");
    }
    const auto added = add(std::move(row));
    if (!added) return bad(here() + ": " + added.error().text);
  }
  return {};
}

Result<void> LookupTable::read_json(BytesView text) {
  if (!is_json(text)) return bad("the file is not valid JSON");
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
    const auto added = add(std::move(row));
    if (!added) return bad(here + ": " + added.error().text);
  }
  if (columns_.empty()) return bad("it has no object");
  return {};
}

JsonSpan LookupTable::find(BytesView key, BytesView column) const {
  const auto row = rows_.find(Bytes{key});
  const auto at = static_cast<std::size_t>(std::ranges::find(columns_, column) - columns_.begin());
  if (row == rows_.end() || at >= row->second.size() || row->second[at].empty()) return {};
  const Bytes& cell = row->second[at];
  return {kind_of_json(cell.front()), cell};
}

}  // namespace naru::broker
