// broker/fleet/mapping/mapped_row.hpp
//
// The device rows of mappings. Their fields are a stored format.
#pragma once

#include "storage/base/bytes.hpp"

namespace naru::broker {

// Marks an open command as sent by a mapping. It outlasts changes of the mappings, so the command
// is never sent a second way.
struct MappedRow {
  Bytes mapping;  // Only the mapping of this name can recognize the result.

  template <class Archive>
  void fields(Archive& a) {
    a(mapping);
  }
};

// What the program behind a mapping's `via` has last reported about a device.
struct ServedRow {
  Bytes program;
  bool is_online = false;

  bool operator==(const ServedRow&) const = default;
  template <class Archive>
  void fields(Archive& a) {
    a(program, is_online);
  }
};

}  // namespace naru::broker
