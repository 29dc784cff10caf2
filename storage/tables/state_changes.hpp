// storage/tables/state_changes.hpp
//
// A lane logs the values that a report replaces, and stores whole state documents only now and
// then. A device's state is its stored row with the logged changes applied in order.
//
// A change edits the encoded row, so it names no field and nothing is decoded to apply it:
//
//   device, version, size of the old head, new head, time, and for each value: distance, value
//
// The head is the start of the row, and has the version. The distance counts the bytes from the end
// of the head or of the previous edit. An edit replaces a value and the time after it.
//
// Reads through KvStore only. Any thread. Views borrow the arguments.
#pragma once

#include <optional>
#include <span>
#include <vector>
#include "storage/kv/kv_store.hpp"
#include "storage/tables/device_records.hpp"

namespace naru::storage {

struct StateChange {
  BytesView device;
  // Of the row that it applies to. 0 voids the device's earlier changes: its state is deleted, and
  // a new one will have the same versions.
  std::uint64_t version = 0;
  BytesView edits{};

  // Appends it to StatesChanged::changes.
  void append_to(Bytes& changes) const;
  // Returns the first of those changes.
  static StateChange first_of(BytesView changes);

  enum class Outcome : std::uint8_t {
    applied,
    obsolete,  // The row has it already.
    invalid,   // It is malformed, or the row lacks an earlier change.
  };
  // Overwrites `changed`, which is valid only if the change was applied.
  Outcome apply(BytesView row, Bytes& changed) const;
};

// Returns the changes that are not void, in order. Returns nothing if one is malformed.
std::optional<std::vector<StateChange>> parse_state_changes(std::span<const StatesChanged> log);
Result<std::vector<StatesChanged>> read_state_changes(const KvStore& store, std::uint16_t lane);

}  // namespace naru::storage
