// storage/tables/device_records.hpp
//
// The records that write a lane's device table.
//
// No IO. Values. Frozen like every released body (storage/tables/records.hpp).
#pragma once

#include <cstdint>
#include <vector>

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

// Adds to the lane's log of state changes. See state_changes.hpp.
struct StatesChanged {
  std::uint64_t number = 0;  // Of the last change. It ascends within the stored log.
  Bytes changes;
  template <class Archive>
  void fields(Archive& a) {
    a(number, changes);
  }
};

// Stores state documents as their changes have left them, so that the log can be cut.
struct StatesCompacted {
  struct State {
    Bytes id, value;
    template <class Archive>
    void fields(Archive& a) {
      a(id, value);
    }
  };
  std::vector<State> states;
  std::uint64_t through = 0;  // The changes up to this number are obsolete; 0 if more must follow.
  template <class Archive>
  void fields(Archive& a) {
    a(states, through);
  }
};

}  // namespace naru::storage
