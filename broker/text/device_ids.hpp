// broker/text/device_ids.hpp
//
// Reads a list of device ids from CSV. The file has either one column, or a header that names the
// column of the ids. Unlike CsvTable it needs no header, and leaves an id such as 1.200 as written.
//
// No IO. Any thread. Linear in the size of the file.
#pragma once

#include <vector>

#include "storage/base/bytes.hpp"
#include "storage/base/result.hpp"

namespace naru::broker {

// Returns the ids in the order of the file. An error names the line and shows what was read there.
Result<std::vector<Bytes>> parse_device_ids(BytesView saved);

}  // namespace naru::broker
