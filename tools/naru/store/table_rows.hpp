// tools/naru/store/table_rows.hpp
//
// Decodes the rows of a lane's device table and record table for `naru store dump`.
//
// Pure functions. Any thread.
#pragma once

#include "storage/tables/lane_rows.hpp"
#include "tools/naru/store/store_row.hpp"

namespace naru::tools {

// Returns false if the value cannot be decoded.
bool read_device_row(storage::DeviceRowName name, BytesView value, Json& out, About& about);
void read_record_row(const storage::RecordRow& row, Json& out);

}  // namespace naru::tools
