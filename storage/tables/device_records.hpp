// storage/tables/device_records.hpp
//
// The record that writes a row of a lane's device table. It needs device_records_version.
//
// No IO. A value. Frozen like every released body (storage/tables/records.hpp).
#pragma once

#include <cstdint>

#include "storage/base/bytes.hpp"

namespace naru::storage {

struct DevicePut {
  std::uint8_t kind = 0;  // lane_rows.hpp lists the kinds.
  Bytes id;               // Begins with the device.
  Bytes value;            // An empty one deletes the row.

  template <class Archive>
  void fields(Archive& a) {
    a(kind, id, value);
  }
};

}  // namespace naru::storage
