// broker/fleet/mapping/mapped_row.hpp
//
// The row that marks an open command as sent by a mapping. It outlasts changes of the mappings, so
// the command is never sent a second way. Its fields are a stored format, which needs
// feature::mapped_commands.
#pragma once

#include "storage/base/bytes.hpp"

namespace naru::broker {

struct MappedRow {
  Bytes mapping;  // Only the mapping of this name can recognize the result.

  template <class Archive>
  void fields(Archive& a) {
    a(mapping);
  }
};

}  // namespace naru::broker
