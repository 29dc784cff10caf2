#include "broker/sink/sink_format.hpp"

#include <algorithm>
#include <array>
#include <charconv>

#include "broker/rules/expression_parser.hpp"
#include "broker/sink/record_json.hpp"
#include "broker/text/json/device_json.hpp"
#include "broker/text/utf8.hpp"
#include "storage/base/base64.hpp"

namespace naru::broker {

namespace {

constexpr auto format_endings = std::to_array<BytesView>({".ndjson", ".csv", ".parquet"});
constexpr BytesView own_columns =
    "lane,offset,part,parts,key,sequence,received_at,client_id,epoch,publish,topic";
constexpr BytesView payload_columns = ",payload,payload_base64";

bool has_own(BytesView name) {
  const Bytes all = "," + Bytes{own_columns} + Bytes{payload_columns} + ",";
  return all.find("," + Bytes{name} + ",") != Bytes::npos;
}

Bytes on_one_line(BytesView json) {
  Bytes text;
  append_json_line(text, json);
  return text;
}

// ---- CSV ---------------------------------------------------------------------------------------

bool is_text(BytesView text) { return is_utf8(text) && text.find('\0') == BytesView::npos; }

// Returns true if a spreadsheet may evaluate the text. Some spreadsheets trim blanks first, and
// some take the full-width signs for the ASCII ones.
bool starts_like_formula(BytesView text) {
  constexpr auto signs = std::to_array<BytesView>(
      {"=", "+", "-", "@", "\t", "\r", "\n", "\uff1d", "\uff0b", "\uff0d", "\uff20"});
  text.remove_prefix(std::min(text.find_first_not_of(' '), text.size()));
  return std::ranges::any_of(signs, [&](BytesView sign) { return text.starts_with(sign); });
}

// A text that is empty has quotes: without them there is none.
void add_cell(Bytes& line, BytesView text, CsvText mode) {
  // Spreadsheets also split an unquoted cell at a semicolon or a tab.
  const BytesView special = mode == CsvText::safe ? ",\"\r\n ;\t" : ",\"\r\n ";
  line.push_back(',');
  if (!text.empty() && text.find_first_of(special) == BytesView::npos) {
    line += text;
    return;
  }
  line.push_back('"');
  for (const char c : text) line.append(c == '"' ? 2 : 1, c);
  line.push_back('"');
}

void add_text(Bytes& line, BytesView text, CsvText mode) {
  if (mode == CsvText::exact || !starts_like_formula(text)) return add_cell(line, text, mode);
  add_cell(line, Bytes{"'"}.append(text), mode);
}

// A name in which a file could break.
void add_name(Bytes& line, BytesView name, CsvText mode) {
  add_text(line, is_text(name) ? Bytes{name} : "base64:" + encode_base64(name), mode);
}

void add_number(Bytes& line, std::uint64_t number) {
  if (!line.empty()) line.push_back(',');
  line += std::to_string(number);
}

void add_value(Bytes& line, const JsonSpan& value, CsvText mode) {
  Bytes scratch;
  switch (value.kind) {
    case JsonSpan::Kind::missing:
    case JsonSpan::Kind::null: return line.push_back(',');
    case JsonSpan::Kind::text: return add_name(line, said(value, scratch), mode);
    default: return add_cell(line, on_one_line(value.raw), mode);
  }
}

// Takes `NUMBER,` off the front.
bool take_cell(BytesView& text, std::uint64_t& number, char separator = ',') {
  const auto [stop, failure] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (failure != std::errc{} || stop == text.data() + text.size() || *stop != separator)
    return false;
  text.remove_prefix(static_cast<std::size_t>(stop - text.data()) + 1);
  return true;
}

// Takes `"NAME":NUMBER,` off the front.
bool take_number(BytesView& text, BytesView name, std::uint64_t& number) {
  if (!text.starts_with(name)) return false;
  text.remove_prefix(name.size());
  return take_cell(text, number);
}

}  // namespace

Result<SinkFormat> SinkFormat::make(Kind kind, const std::vector<Bytes>& columns, CsvText text,
                                    const std::vector<Bytes>& types, BytesView partition) {
  SinkFormat format;
  format.kind_ = kind;
  format.text_ = text;
  if (kind == Kind::ndjson) return format;
  auto table = TableLayout::make(columns, types);
  if (!table) return table.error();
  table->rename_hidden_columns(partition);
  if (kind == Kind::parquet) {
    format.table_ = std::move(*table);
    format.head_ = format.table_.head();
    return format;
  }
  for (const Bytes& line : columns) {
    const auto fault = format.columns_.add(line, format.fields_);
    if (fault) return Error{Errc::invalid, "columns: " + fault->text};
  }
  for (const TableColumn& column : table->columns()) add_name(format.head_, column.name, text);
  format.head_.erase(0, 1).push_back('\n');  // Each cell has a leading comma.
  return format;
}

std::optional<TextFault> SinkFormat::fault_in_columns(BytesView line) {
  FieldList fields;
  Selection columns;
  if (auto fault = columns.add(line, fields)) return fault;
  if (columns.takes_all()) return TextFault{0, "'*' is not allowed here: list the columns"};
  for (const Bytes& name : columns.names()) {
    if (!has_own(name)) continue;
    return TextFault{std::min(line.find(name), line.size()),
                     "every file already has a column " + name + ": rename it with 'as NAME'"};
  }
  return fields.fault_in_sink();
}

SinkFormat::Kind SinkFormat::kind_of_ending(BytesView ending) {
  const auto* const found = std::ranges::find(format_endings, ending);
  return found == format_endings.end() ? Kind::ndjson
                                       : static_cast<Kind>(found - format_endings.begin());
}

BytesView SinkFormat::ending() const { return format_endings.at(static_cast<std::size_t>(kind_)); }

Bytes SinkFormat::line_of(SinkPlace place, const SinkRecord& record) const {
  Bytes line;
  append_line(line, place, record);
  return line;
}

void SinkFormat::append_line(Bytes& out, SinkPlace place, const SinkRecord& record) const {
  if (kind_ == Kind::parquet) return table_.append_row(out, place, record);
  if (kind_ == Kind::csv) return void(out += csv_line(place, record));
  append_record_members(out += '{', place, record);
  append_payload_member(out, record.message->view().payload);
  out += "}\n";
}

Bytes SinkFormat::csv_line(SinkPlace place, const SinkRecord& record) const {
  const storage::MessageView& view = record.message->view();
  Bytes line;
  for (const std::uint64_t number : {std::uint64_t{place.lane}, place.offset,
                                     std::uint64_t{record.part}, std::uint64_t{record.parts}}) {
    add_number(line, number);
  }
  add_name(line, record.key, text_);
  add_number(line, record.sequence);
  add_number(line, view.stamp.received_at);
  add_name(line, view.sender, text_);
  add_number(line, view.stamp.epoch);
  add_number(line, view.stamp.publish);
  add_name(line, view.topic, text_);
  add_payload(line, record);
  return line + "\n";
}

// What does not fit into its columns stands whole behind them.
void SinkFormat::add_payload(Bytes& line, const SinkRecord& record) const {
  const BytesView payload = record.message->view().payload;
  if (!columns_.empty()) {
    if (add_columns(line, record)) return void(line += ",,");
    line.append(columns_.size(), ',');
  }
  if (!is_text(payload)) {
    line.push_back(',');
    return add_text(line, encode_base64(payload), text_);  // Base64 can start with '+'.
  }
  if (is_json(payload)) {
    add_cell(line, on_one_line(payload), text_);  // A '-' at the start belongs to a number.
  } else {
    add_text(line, payload, text_);
  }
  line.push_back(',');
}

bool SinkFormat::add_columns(Bytes& line, const SinkRecord& record) const {
  const storage::MessageView& message = record.message->view();
  std::vector<JsonSpan> found(fields_.paths().size());
  Result<Bytes> repaired;
  if (!scan_device_json(message.payload, fields_.paths(), found, repaired)) return false;
  Texts texts;
  Scope scope{message, found, texts};
  scope.zone = record.zone.get();
  const Bytes made = columns_.make(scope);
  if (scope.fault) return false;
  JsonWalk::Entry cell;
  for (JsonWalk walk{made}; walk.next(cell);) add_value(line, cell.value, text_);
  return true;
}

bool SinkFormat::is_whole(BytesView line) const {
  return kind_ != Kind::csv || std::ranges::count(line, '"') % 2 == 0;
}

std::optional<LinePlace> SinkFormat::place_of(BytesView line) const {
  std::uint64_t lane = 0;
  std::uint64_t offset = 0;
  std::uint64_t part = 1;
  std::uint64_t parts = 1;
  bool is_good = false;
  if (kind_ != Kind::ndjson) {
    const char separator = kind_ == Kind::csv ? ',' : '\t';
    is_good = take_cell(line, lane, separator) && take_cell(line, offset, separator) &&
              take_cell(line, part, separator) && take_cell(line, parts, separator);
  } else {
    is_good = take_number(line, R"({"lane":)", lane) && take_number(line, R"("offset":)", offset) &&
              (!take_number(line, R"("part":)", part) || take_number(line, R"("parts":)", parts));
  }
  if (!is_good || lane >= cluster::lane_count) return std::nullopt;
  return LinePlace{{static_cast<LaneId>(lane), offset}, part == parts};
}

}  // namespace naru::broker
