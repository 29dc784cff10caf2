// broker/sink/table_layout.hpp
//
// TableLayout turns records into rows with typed columns, for Parquet and PostgreSQL.
//
// A row is one line. Its cells are JSON values separated by tabs, and an empty cell is null. A
// timestamp is in Unix milliseconds. The head line names each column and its type. A file sink
// stores these lines until it finishes a Parquet file, so the format must stay readable.
//
//   "lane" int64 <tab> "offset" int64 <tab> ... "speed" double <tab> "payload" json <tab> ...
//   5 <tab> 101 <tab> ... 30.5 <tab> <tab>
//
// No IO. Any thread may use a const layout.
#pragma once

#include <optional>
#include <vector>

#include "broker/rules/selection.hpp"
#include "broker/sink/sink_record.hpp"

namespace naru::broker {

// In the order of their words in the option column_types.
enum class ColumnType : std::uint8_t { string, int64, real, boolean, timestamp, json };

struct TableColumn {
  Bytes name;
  ColumnType type = ColumnType::string;
  bool operator==(const TableColumn&) const = default;
};

class TableLayout {
 public:
  // The columns from lane to topic come first. payload and payload_base64 come last.
  static constexpr std::size_t leading_columns = 11, trailing_columns = 2;

  // `columns` has lines in the syntax of select, and `types` lines such as "speed double, n int64".
  static Result<TableLayout> make(const std::vector<Bytes>& columns,
                                  const std::vector<Bytes>& types);

  // Readers make a column of each NAME=VALUE in a path. It hides a file's column of that name,
  // whatever the case, or fails the query. Appends '_' to such names until they are unique.
  void rename_hidden_columns(BytesView partition);

  const std::vector<TableColumn>& columns() const { return columns_; }
  Bytes head() const;  // Ends with a newline.
  // A value that does not fit its column is null. The row then has the whole payload too.
  void append_row(Bytes& out, SinkPlace place, const SinkRecord& record) const;

 private:
  // Returns false if the payload or one of its values does not fit.
  bool append_selected(Bytes& out, const SinkRecord& record) const;

  std::vector<TableColumn> columns_;
  Selection selection_;
  FieldList fields_;
};

// Returns nothing unless the text is a head line without its newline.
std::optional<std::vector<TableColumn>> parse_table_head(BytesView line);
// Returns the value of a cell in a string column. `scratch` may hold the result.
BytesView string_in_cell(BytesView cell, Bytes& scratch);

}  // namespace naru::broker
