// broker/text/csv_layout.hpp
//
// Splits CSV into records (RFC 4180), and finds its separator and its header. Other code uses
// CsvTable or parse_device_ids().
//
// No IO. Any thread. find_csv_layout() looks at the first 64 records only.
#pragma once

#include <vector>

#include "storage/base/bytes.hpp"

namespace naru::broker {

using CsvRecord = std::vector<Bytes>;

// Removes one record from the front of `text`, which has LF line endings. Spaces around a cell are
// dropped; those inside quotes stay. Returns false for an unclosed or misplaced quote.
bool take_csv_record(BytesView& text, char separator, CsvRecord& cells);

// Returns the number of cells up to the last that is not empty.
std::size_t used_width(const CsvRecord& cells);

struct CsvLayout {
  char separator = ',';
  std::size_t header_offset = 0;  // Titles and empty rows come before it.
};
CsvLayout find_csv_layout(BytesView text);

}  // namespace naru::broker
