// broker/config/record_kinds.hpp
//
// The table of the kinds of record that every node mirrors. A new kind needs one row in it.
//
// Constants. Any thread.
#pragma once

#include <optional>

#include "storage/base/bytes.hpp"
#include "storage/base/format_version.hpp"

namespace naru::broker {

struct RecordKind {
  // With `disk`, a node has the records at its start, before it reaches the record set's leader.
  enum class Copy : std::uint8_t { memory, disk };

  BytesView name;
  Copy copy = Copy::memory;
  std::optional<Feature> needs{};  // Empty if every format version has the kind.
};

// Returns null if this release does not know the kind.
const RecordKind* find_record_kind(BytesView name);

}  // namespace naru::broker
