// broker/text/device_ids.hpp
//
// Reads a list of device ids from CSV. The file has either one column, or a header that names the
// column of the ids. Unlike CsvTable it needs no header, and leaves an id such as 1.200 as written.
//
// No IO. Any thread. Linear in the size of the file.
#pragma once

#include <vector>

#include "broker/text/csv_layout.hpp"
#include "storage/base/bytes.hpp"
#include "storage/base/result.hpp"

namespace naru::broker {

// Returns the ids in the order of the file. An error names the line and shows what was read there.
Result<std::vector<Bytes>> parse_device_ids(BytesView saved);

// A list with a header and further columns. Its cells are as written too.
struct DeviceSheet {
  struct Row {
    std::size_t line = 0;
    Bytes device;
    CsvRecord cells;  // In the order of `columns`, up to the last that is not empty.
  };
  std::size_t header_line = 0;
  CsvRecord columns;  // Without the column of the ids.
  std::vector<Row> rows;
};
// The file can have 200,000 lines and 1,000,000 cells.
Result<DeviceSheet> parse_device_sheet(BytesView saved);

}  // namespace naru::broker
