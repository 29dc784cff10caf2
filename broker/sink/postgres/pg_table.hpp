// broker/sink/postgres/pg_table.hpp
//
// PgTable writes the SQL and the COPY data for a sink's table. Names come only from the
// configuration and are quoted. Text from devices occurs only in COPY data and in parameters.
//
// No IO. Used on the sink's worker thread.
#pragma once

#include <vector>

#include "broker/sink/postgres/pg_connection.hpp"
#include "broker/sink/table_layout.hpp"

namespace naru::broker {

// The types of columns for which the server would misread or reject a device's text.
enum class PgInput : std::uint8_t { other, timestamp, date, integer };

// Appends a row of the layout, on any thread. The table's types are not known yet. So if the record
// has a time zone, a cell for each selected column follows, with its text in UTC if that is a time.
void append_pg_row(Bytes& out, const TableLayout& layout, SinkPlace place,
                   const SinkRecord& record);

class PgTable {
 public:
  // `name` is TABLE or SCHEMA.TABLE.
  PgTable(BytesView name, std::vector<TableColumn> columns);

  const Bytes& name() const { return name_; }
  const Bytes& offsets_name() const { return offsets_name_; }  // In the same schema.
  Bytes create_statement() const;

  // Selects the columns that the existing table has. It must have those of the option `columns`.
  // Each row has a column's name and the output function of its type, which domains inherit.
  Result<void> use_columns(const PgRows& existing);
  Bytes copy_statement() const;
  // Converts rows of append_pg_row(). Fails if a payload has no column, or a time is unreadable.
  Result<void> append_copy_data(Bytes& out, BytesView rows) const;

  // For a table with row-level security, which refuses COPY. Takes as many rows off the front as
  // fit into one statement. Without any rows, the statement only checks the permission.
  struct Insert {
    Bytes sql;
    PgParameters parameters;
  };
  Result<Insert> take_insert(BytesView& rows) const;

 private:
  Bytes name_and_columns() const;
  // Calls visit() with the text of each used column, or with nothing for NULL.
  template <class Visit>
  Result<void> visit_values(BytesView row, Bytes& scratch, Visit visit) const;

  Bytes name_, offsets_name_;
  const std::vector<TableColumn> columns_;
  std::vector<bool> is_used_;    // For each of columns_.
  std::vector<PgInput> inputs_;  // For each of columns_.
};

}  // namespace naru::broker
