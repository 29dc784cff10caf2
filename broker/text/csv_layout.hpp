// broker/text/csv_layout.hpp
//
// Splits CSV into records (RFC 4180), and finds its separator and its header. Other code uses
// CsvTable or parse_device_ids().
//
// No IO. Any thread. find_csv_layout() looks at the first 64 records only.
#pragma once

#include <optional>
#include <span>
#include <vector>

#include "storage/base/bytes.hpp"

namespace naru::broker {

using CsvRecord = std::vector<Bytes>;

// Removes one record from the front of `text`, which has LF line endings. Spaces around a cell are
// dropped; those inside quotes stay. Returns false for an unclosed or misplaced quote.
bool take_csv_record(BytesView& text, char separator, CsvRecord& cells);

// Returns the number of cells up to the last that is not empty.
std::size_t used_width(const CsvRecord& cells);

// The names that one column can have, the most specific first. They are in lower case and without
// spaces, '_' and '-', which a header may add.
using ColumnNames = std::span<const BytesView>;

struct NamedColumn {
  std::size_t name = 0;    // An index into the ColumnNames.
  std::size_t column = 0;  // An index into the record.

  bool operator==(const NamedColumn&) const = default;
};
// Returns the cell that has the most specific of the names.
std::optional<NamedColumn> find_named_column(const CsvRecord& cells, ColumnNames names);

struct CsvLayout {
  char separator = ',';
  std::size_t header_offset = 0;  // Titles and empty rows come before it.
  // Set if the header has a wanted name. If names are wanted and this is not set, the text has no
  // header that is certain, and `header_offset` is the start of the records.
  std::optional<std::size_t> wanted_column{};
};
CsvLayout find_csv_layout(BytesView text, ColumnNames wanted = {});

}  // namespace naru::broker
